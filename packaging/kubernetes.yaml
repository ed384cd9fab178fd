# Three members, for any namespace. Clients use https://confetd:2379. See docs/how-to/containers.md.
# The ports 2379 and 2380 require a certificate. The pods wait for the Secret confetd-members, which that guide creates.
apiVersion: v1
kind: Service
metadata: { name: confetd }
spec:
  selector: { app: confetd }
  ports: [{ name: client, port: 2379 }]
---
# Gives each member its name. None is ready before it has found another one.
apiVersion: v1
kind: Service
metadata: { name: confetd-members }
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: confetd }
  ports: [{ name: client, port: 2379 }, { name: peer, port: 2380 }]
---
# Draining nodes leaves a majority.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: confetd }
spec:
  maxUnavailable: 1
  selector: { matchLabels: { app: confetd } }
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: confetd }
spec:
  serviceName: confetd-members
  # Those of ETCD_INITIAL_CLUSTER. Scaling neither adds nor removes a member.
  replicas: 3
  # By default, the second pod would wait until the first is ready.
  podManagementPolicy: Parallel
  selector: { matchLabels: { app: confetd } }
  template:
    metadata: { labels: { app: confetd } }
    spec:
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        fsGroup: 900
        # Otherwise, each start would open all files to the group.
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector: { matchLabels: { app: confetd } }
      containers:
        - name: confetd
          # Push the image to your registry, and name it here.
          image: confetd
          imagePullPolicy: IfNotPresent
          # Further settings. Unlike a change of this file, a change of the ConfigMap restarts no member.
          envFrom: [{ configMapRef: { name: confetd, optional: true } }]
          env:
            # The members only hold keys, so no command should wait for their files.
            - { name: CONFETD_NO_RENDER, value: 'true' }
            - { name: ETCD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: NAMESPACE, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }
            - { name: DOMAIN, value: 'confetd-members.$(NAMESPACE).svc' }
            # The volume itself belongs to root.
            - { name: ETCD_DATA_DIR, value: /var/lib/confetd/data }
            # Port 2382 is for the web page, through `kubectl port-forward`. Other pods can't reach it.
            - { name: ETCD_LISTEN_CLIENT_URLS, value: 'https://0.0.0.0:2379,http://127.0.0.1:2382' }
            - { name: ETCD_LISTEN_PEER_URLS, value: 'https://0.0.0.0:2380' }
            # For the probes and for metrics, which need no certificate.
            - { name: ETCD_LISTEN_METRICS_URLS, value: 'http://0.0.0.0:2381' }
            - { name: ETCD_ADVERTISE_CLIENT_URLS, value: 'https://$(ETCD_NAME).$(DOMAIN):2379' }
            - { name: ETCD_INITIAL_ADVERTISE_PEER_URLS, value: 'https://$(ETCD_NAME).$(DOMAIN):2380' }
            - name: ETCD_INITIAL_CLUSTER
              value: confetd-0=https://confetd-0.$(DOMAIN):2380,confetd-1=https://confetd-1.$(DOMAIN):2380,confetd-2=https://confetd-2.$(DOMAIN):2380
            - { name: ETCD_TRUSTED_CA_FILE, value: /etc/confetd/certs/ca.crt }
            - { name: ETCD_CERT_FILE, value: /etc/confetd/certs/server.crt }
            - { name: ETCD_KEY_FILE, value: /etc/confetd/certs/server.key }
            - { name: ETCD_CLIENT_CERT_AUTH, value: 'true' }
            - { name: ETCD_PEER_TRUSTED_CA_FILE, value: /etc/confetd/certs/ca.crt }
            - { name: ETCD_PEER_CERT_FILE, value: /etc/confetd/certs/peer.crt }
            - { name: ETCD_PEER_KEY_FILE, value: /etc/confetd/certs/peer.key }
            - { name: ETCD_PEER_CLIENT_CERT_AUTH, value: 'true' }
            # Clients have certificates of the same CA, but must not act as members.
            - { name: ETCD_PEER_CERT_ALLOWED_CN, value: confetd-peer }
            # For confetctl in `kubectl exec`.
            - { name: ETCDCTL_ENDPOINTS, value: 'https://localhost:2379' }
            - { name: ETCDCTL_CACERT, value: /etc/confetd/certs/ca.crt }
            - { name: ETCDCTL_CERT, value: /etc/confetd/certs/client.crt }
            - { name: ETCDCTL_KEY, value: /etc/confetd/certs/client.key }
          ports:
            - { name: client, containerPort: 2379 }
            - { name: peer, containerPort: 2380 }
            - { name: metrics, containerPort: 2381 }
          startupProbe: { httpGet: { path: /livez, port: metrics }, periodSeconds: 2, failureThreshold: 150 }
          livenessProbe: { httpGet: { path: /livez, port: metrics }, timeoutSeconds: 5, failureThreshold: 6 }
          readinessProbe: { httpGet: { path: /readyz, port: metrics }, timeoutSeconds: 5, periodSeconds: 5 }
          # A member keeps serving until the Service has stopped sending clients to it.
          lifecycle: { preStop: { exec: { command: [sleep, '5'] } } }
          # Enough for a busy member with a small store. See docs/how-to/install.md#memory.
          resources: { requests: { cpu: 100m, memory: 256Mi } }
          securityContext:
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /var/lib/confetd }
            - { name: certs, mountPath: /etc/confetd/certs, readOnly: true }
      volumes: [{ name: certs, secret: { secretName: confetd-members, defaultMode: 0440 } }]
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: 8Gi } }
