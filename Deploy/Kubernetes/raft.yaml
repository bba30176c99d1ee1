# A cluster of three members in the namespace "raft". docs/operations/kubernetes.md has the steps.
apiVersion: v1
kind: Service
metadata:
  name: members
  namespace: raft
spec:
  # Gives each member a name of its own: raft-1.members.raft.svc.
  clusterIP: None
  # Members must find each other before any of them is ready.
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: raft
  ports:
    - name: raft
      port: 7001
    - name: metrics
      port: 7101
---
# For clients: leads to any member that is ready.
apiVersion: v1
kind: Service
metadata:
  name: raft
  namespace: raft
spec:
  selector:
    app.kubernetes.io/name: raft
  ports:
    - name: raft
      port: 7001
---
# Only one member at a time may be stopped, and only while all others are ready.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: raft
  namespace: raft
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: raft
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: raft
  namespace: raft
spec:
  serviceName: members
  replicas: 3
  # The pods are raft-1, raft-2 and raft-3, so a pod's number is its member's id.
  ordinals:
    start: 1
  # A member is ready only with a leader, and a leader needs a majority: so no pod may wait for the one before it.
  podManagementPolicy: Parallel
  # A rolling update would stop a member while another one is down. restart.sh replaces them within the budget.
  updateStrategy:
    type: OnDelete
  selector:
    matchLabels:
      app.kubernetes.io/name: raft
  template:
    metadata:
      labels:
        app.kubernetes.io/name: raft
    spec:
      # Time to hand leadership on, and to sync the state.
      terminationGracePeriodSeconds: 60
      enableServiceLinks: false
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 2000
        # The group may read the keys, which belong to root.
        fsGroup: 2000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: raft
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          # DoNotSchedule is stricter, but needs a zone on every node.
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: raft
      containers:
        - name: raft
          # Each release has its own tag. With `latest`, any restart of a container could upgrade it.
          image: swift-raft:VERSION
          # For the image's entry point: `raft`, or your own program.
          args:
            - serve
          env:
            - name: RAFT_ID
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['apps.kubernetes.io/pod-index']
            # The zone of the node on which the pod runs. Kubernetes copies it to the pod from version 1.35 on; before,
            # set it with `raft member zone`.
            - name: RAFT_ZONE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['topology.kubernetes.io/zone']
            - name: RAFT_CLUSTER
              value: prod
            - name: RAFT_LISTEN
              value: 0.0.0.0:7001
            - name: RAFT_ADVERTISE
              value: raft-$(RAFT_ID).members.raft.svc:7001
            - name: RAFT_METRICS
              value: 0.0.0.0:7101
            - name: RAFT_DATA
              value: /var/lib/raft/data
            - name: RAFT_CERT
              value: /etc/raft/$(RAFT_ID)/tls.crt
            - name: RAFT_KEY
              value: /etc/raft/$(RAFT_ID)/tls.key
            - name: RAFT_CA
              value: /etc/raft/$(RAFT_ID)/ca.crt
            - name: RAFT_HEALTH
              value: /run/raft/health
            # Only while a cluster is created or gets new members: see first-start.yaml. Without it, a pod that has lost
            # its volume does not start.
            - name: RAFT_BOOTSTRAP
              valueFrom:
                configMapKeyRef:
                  name: raft-first-start
                  key: bootstrap
                  optional: true
            - name: RAFT_MEMBERS
              valueFrom:
                configMapKeyRef:
                  name: raft-first-start
                  key: members
                  optional: true
            - name: RAFT_JOIN
              valueFrom:
                configMapKeyRef:
                  name: raft-first-start
                  key: join
                  optional: true
          ports:
            - name: raft
              containerPort: 7001
            - name: metrics
              containerPort: 7101
          # Ready: the member holds all its data and votes, so the disruption budget lets the next one stop.
          readinessProbe:
            exec:
              command:
                - raft
                - health
            periodSeconds: 5
            timeoutSeconds: 10
          # Alive: the node's event loop answers, also while it starts or catches up.
          livenessProbe:
            exec:
              command:
                - raft
                - health
                - --live
            periodSeconds: 20
            timeoutSeconds: 10
            failureThreshold: 6
          # No limit for the processor: a throttled member misses heartbeats, which causes elections.
          resources:
            requests:
              cpu: 500m
              memory: 512Mi
            limits:
              memory: 2Gi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop:
                - ALL
          volumeMounts:
            - name: data
              mountPath: /var/lib/raft
            - name: certificates
              mountPath: /etc/raft
              readOnly: true
            - name: run
              mountPath: /run/raft
      volumes:
        - name: run
          emptyDir:
            medium: Memory
            sizeLimit: 1Mi
        # All members' certificates, because all pods have the same volumes. Each member uses the one with its id.
        - name: certificates
          projected:
            defaultMode: 0440
            sources:
              - secret:
                  name: raft-peer-1
                  items:
                    - key: tls.crt
                      path: 1/tls.crt
                    - key: tls.key
                      path: 1/tls.key
                    - key: ca.crt
                      path: 1/ca.crt
              - secret:
                  name: raft-peer-2
                  items:
                    - key: tls.crt
                      path: 2/tls.crt
                    - key: tls.key
                      path: 2/tls.key
                    - key: ca.crt
                      path: 2/ca.crt
              - secret:
                  name: raft-peer-3
                  items:
                    - key: tls.crt
                      path: 3/tls.crt
                    - key: tls.key
                      path: 3/tls.key
                    - key: ca.crt
                      path: 3/ca.crt
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes:
          - ReadWriteOnce
        resources:
          requests:
            storage: 20Gi
