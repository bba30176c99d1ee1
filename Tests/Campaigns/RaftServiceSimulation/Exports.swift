@_exported public import RaftActors
// The simulation runs the services of a host on the machines of the campaigns.
@_exported public import RaftCampaigns
