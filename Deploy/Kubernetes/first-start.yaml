# For the first start of a new cluster. Delete it when all members are ready.
apiVersion: v1
kind: ConfigMap
metadata:
  name: raft-first-start
  namespace: raft
data:
  bootstrap: "1"
  members: 1=raft-1.members.raft.svc:7001,2=raft-2.members.raft.svc:7001,3=raft-3.members.raft.svc:7001
