// The simulation runs the services of a host on the machines of the campaigns.
@_exported public import RaftCampaigns
@_exported public import RaftActors
