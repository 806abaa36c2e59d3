# Three JobManagers, each with a volume for its copy of the cluster's log.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: weir-jobmanager
spec:
  replicas: 3 # as many as cluster.jobmanagers lists
  serviceName: weir-jobmanager
  podManagementPolicy: Parallel # those of a new cluster ask each other whether it is one
  minReadySeconds: 10 # one that was restarted catches up before the next one goes
  selector:
    matchLabels: {app.kubernetes.io/name: weir, app.kubernetes.io/component: jobmanager}
  template:
    metadata:
      labels: {app.kubernetes.io/name: weir, app.kubernetes.io/component: jobmanager}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {app.kubernetes.io/name: weir, app.kubernetes.io/component: jobmanager}
      containers:
        - name: jobmanager
          image: weir
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          command: [weir-jobmanager, --config, /etc/weir/weir.yaml]
          args: [-D, jobmanager.rpc.address=$(POD_NAME).weir-jobmanager.weir.svc.cluster.local]
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
          ports:
            - {name: rpc, containerPort: 6123}
            - {name: https, containerPort: 8081}
          # The console's first page needs no token, and a standby serves it too.
          startupProbe:
            httpGet: {path: /, port: https, scheme: HTTPS}
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 150
          readinessProbe:
            httpGet: {path: /, port: https, scheme: HTTPS}
            timeoutSeconds: 5
          livenessProbe:
            httpGet: {path: /, port: https, scheme: HTTPS}
            timeoutSeconds: 5
            failureThreshold: 6
          resources:
            requests: {cpu: 250m, memory: 1Gi}
            limits: {memory: 1Gi}
          volumeMounts:
            - {name: settings, mountPath: /etc/weir, readOnly: true}
            - {name: node, mountPath: /run/weir/node, readOnly: true}
            - {name: web, mountPath: /run/weir/web, readOnly: true}
            - {name: tokens, mountPath: /run/weir/tokens, readOnly: true}
            - {name: data, mountPath: /var/lib/weir}
            - {name: shared, mountPath: /mnt/weir}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - {name: settings, configMap: {name: weir}}
        # 288 is the mode 0440. A daemon refuses a key that everybody may read.
        - {name: node, secret: {secretName: weir-jobmanager, defaultMode: 288}}
        - {name: web, secret: {secretName: weir-web, defaultMode: 288}}
        - {name: tokens, secret: {secretName: weir-tokens, defaultMode: 288}}
        - {name: shared, persistentVolumeClaim: {claimName: weir-shared}}
        - {name: tmp, emptyDir: {}}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 2Gi}
---
# Gives each JobManager its name, also before it is ready.
apiVersion: v1
kind: Service
metadata:
  name: weir-jobmanager
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: weir, app.kubernetes.io/component: jobmanager}
  ports:
    - {name: rpc, port: 6123, targetPort: rpc}
    - {name: https, port: 8081, targetPort: https}
---
# The console and the HTTP API, at any JobManager.
apiVersion: v1
kind: Service
metadata:
  name: weir
spec:
  selector: {app.kubernetes.io/name: weir, app.kubernetes.io/component: jobmanager}
  ports:
    - {name: https, port: 8081, targetPort: https}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: weir-jobmanager
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: weir, app.kubernetes.io/component: jobmanager}
