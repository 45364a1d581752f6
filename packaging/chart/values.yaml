image:
  # Required: the repository to which you have pushed the image of ./package image.
  repository: ""
  # The default is the version of the chart.
  tag: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

# Replaces the name of the release in the names of all objects, which a subchart needs. Never change it afterwards.
fullnameOverride: ""

# The number of nodes. Their IDs start at 0. Drain the highest IDs before you lower it.
replicas: 3
# How many of those nodes are also controllers: 1, 3 or 5.
controllers: 3

# The broker sizes its caches from the memory limit.
resources:
  requests: { cpu: 500m, memory: 2Gi }
  limits: { memory: 2Gi }
# Kubernetes rejects a change of these two values in an existing release.
storage:
  size: 20Gi
  className: ""

# A second StatefulSet of brokers, whose IDs start at 100. With it, the nodes above are dedicated controllers.
# Choose this layout when you install.
brokers:
  replicas: 0
  resources:
    requests: { cpu: 500m, memory: 2Gi }
    limits: { memory: 2Gi }
  storage:
    size: 20Gi
    className: ""

# Configuration keys for all nodes. Quote numbers with more than 15 digits. Refer to a secret in env as ${env:NAME}.
config: {}
env: []
volumes: []
volumeMounts: []
# How long a new pod delays its start. It must exceed the time for which the cluster's DNS caches the address of the previous pod.
startDelaySeconds: 35
# How long a pod delays its shutdown while the cluster cannot do without it.
stopWaitSeconds: 600

tls:
  # A Secret with tls.key, tls.crt and ca.crt. Without one, the chart creates a CA, and issues and renews the certificates.
  existingSecret: ""

# SCRAM users besides admin. The Secret RELEASE-user-NAME has each password, and is created if it is missing.
# NAME is in lower case, with a hyphen for each _, . and @.
users: []
# The lists topics, schedules, acls and quotas of barnabas apply. The chart never deletes them. Quote large numbers here too.
apply: {}

# Access from outside of Kubernetes, through one Service for each broker.
external:
  enabled: false
  # LoadBalancer (port 9095) or NodePort.
  type: LoadBalancer
  # The advertised host name. Here and in the annotations, {id} stands for the node ID.
  host: ""
  annotations: {}
  # A Secret with tls.key and tls.crt for this listener alone, for example from a public CA.
  existingSecret: ""
  firstNodePort: 30092
  loadBalancerSourceRanges: []

registry:
  enabled: true

console:
  enabled: true
  # The URL under which visitors reach the console. Port forwarding works without it.
  url: ""
  readOnly: false
  # A Secret with tls.key and tls.crt. Without one, the chart issues the certificate.
  existingSecret: ""
  resources:
    requests: { cpu: 50m, memory: 256Mi }
    limits: { memory: 256Mi }

tiering:
  enabled: false
  bucket: ""
  region: ""
  endpoint: ""
  prefix: ""
  # A Secret with access-key-id and secret-access-key. Without one, the brokers use the identity of their service account.
  existingSecret: ""
  # Starts the pods without nodes, so that you can restore a lost cluster from the bucket.
  restore: false

# Captures and copy-mode mirrors that write to this cluster, by name. Each has a user from the list above and its config,
# and optionally replicas, env, resources, serviceAccountName, volumes and volumeMounts.
captures: {}
mirrors: {}

monitoring:
  # These two need the Prometheus Operator. The rules cover all clusters, so enable them in one release for each Prometheus.
  podMonitor: false
  rules: false
  # A ConfigMap with the label grafana_dashboard.
  dashboard: false
  labels: {}

networkPolicy:
  enabled: true
  # The peers that may reach the client listener and the registry, besides the pods of this release.
  clients: [{ namespaceSelector: {} }]
  # The peers that may read the metrics, which need no authentication and contain the names of topics and groups.
  monitoring: [{ namespaceSelector: {} }]

clusterDomain: cluster.local
serviceAccountAnnotations: {}

# Omits the three IDs below, as OpenShift requires.
platformAssignsIds: false
# These apply to all pods.
podSecurityContext:
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  fsGroupChangePolicy: OnRootMismatch
  runAsNonRoot: true
  seccompProfile: { type: RuntimeDefault }
podLabels: {}
podAnnotations: {}
affinity: {}
nodeSelector: {}
tolerations: []
priorityClassName: ""
# Further annotations for the pods of Jobs, for example to disable a sidecar.
jobAnnotations: {}

# With DoNotSchedule, a node stays pending unless it gets its own host, or unless the nodes remain evenly spread over three or more zones.
spread:
  hosts: DoNotSchedule
  zones: ScheduleAnyway
