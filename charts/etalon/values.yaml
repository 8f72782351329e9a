# Prefix of all image names: etalon-operator, and etalon-storage, etalon-router, etalon-sidecar and etalonctl unless a
# collection overrides them. For a mirror: registry.example/etalon/
imagePrefix: etalon/

image:
  repository: ""         # default: imagePrefix + etalon-operator
  tag: ""                # default: the chart's appVersion
  digest: ""             # sha256:...; takes precedence over the tag
  pullPolicy: IfNotPresent
imagePullSecrets: []     # - name: registry

# One replica is active; the others are on standby.
replicas: 2

# Manage only this namespace, with RBAC permissions limited to it. Empty: all namespaces.
watchNamespace: ""
clusterDomain: cluster.local
logLevel: info           # debug, info, warning, error

crd:
  install: true          # skipped if another release owns the CRDs
  keep: true             # keep the CRDs on uninstall; deleting them deletes every collection

rbac:
  create: true
  # Extend the built-in view and edit roles to collections and their backups.
  aggregate: true
  # Allow the operator to get, create, patch and delete Secrets by name, and to annotate pods. Only spec.security needs this.
  secrets: true
serviceAccount:
  create: true
  name: ""               # default: derived from the release name
  annotations: {}

resources:
  requests: {cpu: 50m, memory: 64Mi}
  limits: {cpu: "1", memory: 256Mi}   # a larger CPU request raises the CPU limit
# The user and groups of the pod: runAsUser, runAsGroup, fsGroup and supplementalGroups. If set, even to {}, it replaces the
# default. Use {} where the platform assigns the IDs, as OpenShift does.
# podSecurityContext: {runAsUser: 65532, runAsGroup: 65532}
podLabels: {}
podAnnotations: {}
priorityClassName: ""
nodeSelector: {}
tolerations: []
affinity: {}
# Default: prefer different nodes. A constraint without a labelSelector selects the pods of this release.
topologySpreadConstraints: []
extraVolumes: []
extraVolumeMounts: []

# Requires the Prometheus Operator or a compatible controller.
monitoring:
  labels: {}             # labels that your Prometheus selects on, e.g. release: prometheus
  podMonitors: false
  interval: 15s
  rules: false
  # EtalonBackupTooOld fires if a collection with a schedule has had no successful backup for this long: 26 hours.
  backupMaxAgeSeconds: 93600
  # Prepended to each alert's docs/runbooks/ path: the URL of your copy of the repository.
  runbookPrefix: ""
  dashboards: false      # as ConfigMaps with the label grafana_dashboard
  dashboardLabels: {grafana_dashboard: "1"}
