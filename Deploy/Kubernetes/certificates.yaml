# Certificates by cert-manager: an authority for this cluster, and a certificate for each member, for an application, for
# administrators and for Prometheus. The identity of each is its URI, raft://CLUSTER/ROLE/NAME.
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: raft-self-signed
  namespace: raft
spec:
  selfSigned: {}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: raft-authority
  namespace: raft
spec:
  isCA: true
  commonName: raft authority
  secretName: raft-authority
  duration: 87600h
  privateKey:
    algorithm: ECDSA
    size: 256
    # A new key would need a new authority on every node and client at the same time.
    rotationPolicy: Never
  issuerRef:
    name: raft-self-signed
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: raft
  namespace: raft
spec:
  ca:
    secretName: raft-authority
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: raft-peer-1
  namespace: raft
spec:
  secretName: raft-peer-1
  uris:
    - raft://prod/peer/1
  dnsNames:
    - raft-1.members.raft.svc
    - raft-1.members.raft.svc.cluster.local
    - raft.raft
    - raft.raft.svc
    - raft.raft.svc.cluster.local
  usages:
    - digital signature
    - server auth
    - client auth
  privateKey:
    algorithm: ECDSA
    size: 256
    encoding: PKCS8
    rotationPolicy: Always
  issuerRef:
    name: raft
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: raft-peer-2
  namespace: raft
spec:
  secretName: raft-peer-2
  uris:
    - raft://prod/peer/2
  dnsNames:
    - raft-2.members.raft.svc
    - raft-2.members.raft.svc.cluster.local
    - raft.raft
    - raft.raft.svc
    - raft.raft.svc.cluster.local
  usages:
    - digital signature
    - server auth
    - client auth
  privateKey:
    algorithm: ECDSA
    size: 256
    encoding: PKCS8
    rotationPolicy: Always
  issuerRef:
    name: raft
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: raft-peer-3
  namespace: raft
spec:
  secretName: raft-peer-3
  uris:
    - raft://prod/peer/3
  dnsNames:
    - raft-3.members.raft.svc
    - raft-3.members.raft.svc.cluster.local
    - raft.raft
    - raft.raft.svc
    - raft.raft.svc.cluster.local
  usages:
    - digital signature
    - server auth
    - client auth
  privateKey:
    algorithm: ECDSA
    size: 256
    encoding: PKCS8
    rotationPolicy: Always
  issuerRef:
    name: raft
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: raft-client-app
  namespace: raft
spec:
  secretName: raft-client-app
  uris:
    - raft://prod/client/app
  usages:
    - digital signature
    - client auth
  privateKey:
    algorithm: ECDSA
    size: 256
    encoding: PKCS8
    rotationPolicy: Always
  issuerRef:
    name: raft
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: raft-admin-ops
  namespace: raft
spec:
  secretName: raft-admin-ops
  uris:
    - raft://prod/admin/ops
  usages:
    - digital signature
    - client auth
  privateKey:
    algorithm: ECDSA
    size: 256
    encoding: PKCS8
    rotationPolicy: Always
  issuerRef:
    name: raft
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: raft-metrics-prometheus
  namespace: raft
spec:
  secretName: raft-metrics-prometheus
  uris:
    - raft://prod/metrics/prometheus
  usages:
    - digital signature
    - client auth
  privateKey:
    algorithm: ECDSA
    size: 256
    encoding: PKCS8
    rotationPolicy: Always
  issuerRef:
    name: raft
