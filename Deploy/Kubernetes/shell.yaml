# A pod for commands, with the certificates of an administrator and of an application:
#   kubectl exec -it -n raft raft-shell -- raft status
apiVersion: v1
kind: ConfigMap
metadata:
  name: raft-context
  namespace: raft
data:
  context.json: |
    {
      "cluster": "prod",
      "endpoints": [
        "raft-1.members.raft.svc:7001", "raft-2.members.raft.svc:7001", "raft-3.members.raft.svc:7001"
      ],
      "ca": "ca.crt",
      "client": {"certificate": "client.crt", "key": "client.key"},
      "admin": {"certificate": "admin.crt", "key": "admin.key"}
    }
---
apiVersion: v1
kind: Pod
metadata:
  name: raft-shell
  namespace: raft
spec:
  automountServiceAccountToken: false
  terminationGracePeriodSeconds: 0
  securityContext:
    runAsNonRoot: true
    runAsUser: 1000
    runAsGroup: 2000
    fsGroup: 2000
    seccompProfile:
      type: RuntimeDefault
  containers:
    - name: shell
      image: swift-raft:VERSION
      command:
        - sleep
        - infinity
      env:
        - name: RAFT_CONTEXT
          value: /etc/raft/context.json
      securityContext:
        allowPrivilegeEscalation: false
        capabilities:
          drop:
            - ALL
      volumeMounts:
        - name: context
          mountPath: /etc/raft
          readOnly: true
  volumes:
    - name: context
      projected:
        defaultMode: 0440
        sources:
          - configMap:
              name: raft-context
          - secret:
              name: raft-client-app
              items:
                - key: ca.crt
                  path: ca.crt
                - key: tls.crt
                  path: client.crt
                - key: tls.key
                  path: client.key
          - secret:
              name: raft-admin-ops
              items:
                - key: tls.crt
                  path: admin.crt
                - key: tls.key
                  path: admin.key
