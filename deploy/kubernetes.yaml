# Three nodes with TLS. It needs three secrets, which docs/operate.md shows how to make:
#   dle-tls    tls.crt, tls.key, ca.crt: valid for dle.NAMESPACE.svc, *.dle.NAMESPACE.svc and
#              dle-redis.NAMESPACE.svc
#   dle-admin  token: the secret of an administrator
#   dle-backup token: one of a role that may only back up; only the CronJob needs it
apiVersion: v1
kind: Service
metadata:
  name: dle
  labels: { app: dle }
spec:
  # Each pod gets a name of its own.
  clusterIP: None
  # Nodes have to find each other before they are ready.
  publishNotReadyAddresses: true
  selector: { app: dle }
  ports:
    - { name: dle, port: 9001 }
    - { name: http, port: 9101 }
    - { name: redis, port: 6379 }
---
# One address for Redis clients. It leads only to nodes that can serve.
apiVersion: v1
kind: Service
metadata:
  name: dle-redis
spec:
  selector: { app: dle }
  ports:
    - { name: redis, port: 6379 }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: dle
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app: dle }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: dle
spec:
  serviceName: dle
  replicas: 3
  # A cluster forms when all nodes run: the first pod must not wait for itself.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app: dle }
  template:
    metadata:
      labels: { app: dle }
    spec:
      # Else Kubernetes sets variables that look like settings.
      enableServiceLinks: false
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 30
      # With the settings of the container below, this meets the pod security standard "restricted".
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        seccompProfile: { type: RuntimeDefault }
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: { app: dle }
      containers:
        - name: dle
          image: dle
          # An image that was loaded into the machines, for example with "kind load", is not pulled.
          imagePullPolicy: IfNotPresent
          args:
            - --id=auto
            - --replace-lost
            - --advertise=$(POD_NAME).dle.$(POD_NAMESPACE).svc:9001
            - --peers=dle-0.dle.$(POD_NAMESPACE).svc:9001,dle-1.dle.$(POD_NAMESPACE).svc:9001,dle-2.dle.$(POD_NAMESPACE).svc:9001
          env:
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: POD_NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            - { name: DLE_TLS, value: required }
            - { name: DLE_TLS_CERT, value: /tls/tls.crt }
            - { name: DLE_TLS_KEY, value: /tls/tls.key }
            - { name: DLE_TLS_CA, value: /tls/ca.crt }
            - { name: DLE_ADMIN_TOKEN_FILE, value: /admin/token }
          ports:
            - { name: dle, containerPort: 9001 }
            - { name: http, containerPort: 9101 }
            - { name: redis, containerPort: 6379 }
          startupProbe:
            httpGet: { path: /livez, port: http }
            periodSeconds: 5
            failureThreshold: 24
          livenessProbe:
            httpGet: { path: /livez, port: http }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /servez, port: http }
            periodSeconds: 1
            timeoutSeconds: 2
            failureThreshold: 2
          resources:
            requests: { cpu: 500m, memory: 512Mi }
            limits: { memory: 2Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /data }
            # For the commands that "kubectl exec" runs here, such as "dle import-redis".
            - { name: tmp, mountPath: /tmp }
            - { name: tls, mountPath: /tls, readOnly: true }
            - { name: admin, mountPath: /admin, readOnly: true }
      volumes:
        - name: tmp
          emptyDir: {}
        - name: tls
          secret: { secretName: dle-tls }
        - name: admin
          secret: { secretName: dle-admin }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 10Gi }
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: dle-backups
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests: { storage: 50Gi }
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: dle-backup
spec:
  schedule: "0 3 * * *"
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      # Six hours. A job that hangs would keep all later ones from starting.
      activeDeadlineSeconds: 21600
      template:
        spec:
          enableServiceLinks: false
          automountServiceAccountToken: false
          restartPolicy: OnFailure
          securityContext:
            runAsNonRoot: true
            runAsUser: 1000
            runAsGroup: 1000
            fsGroup: 1000
            seccompProfile: { type: RuntimeDefault }
          containers:
            - name: backup
              image: dle
              imagePullPolicy: IfNotPresent
              command: [dle, backup, /backups, --keep, 14d, --verify, --quiet]
              env:
                - name: POD_NAMESPACE
                  valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
                - { name: DLE_ENDPOINTS, value: "dle.$(POD_NAMESPACE).svc:9001" }
                - { name: DLE_TLS_CA, value: /tls/ca.crt }
                - { name: DLE_TOKEN_FILE, value: /token/token }
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities: { drop: [ALL] }
              volumeMounts:
                - { name: backups, mountPath: /backups }
                - { name: tmp, mountPath: /tmp }
                - { name: tls, mountPath: /tls, readOnly: true }
                - { name: token, mountPath: /token, readOnly: true }
          volumes:
            - name: backups
              persistentVolumeClaim: { claimName: dle-backups }
            - name: tmp
              emptyDir: {}
            - name: tls
              secret: { secretName: dle-tls, items: [{ key: ca.crt, path: ca.crt }] }
            - name: token
              secret: { secretName: dle-backup }
