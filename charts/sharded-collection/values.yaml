# The collection is named after the release.

# The ShardedCollection spec. Omitted fields use the CRD defaults: kubectl explain shcol.spec
spec:
  version: ""              # Etalon version; default: the chart's appVersion
  shardNum: 3
  # bucketCount and shardBy are fixed at creation. Spaces can be added and dropped later.
  bucketCount: 3000
  shardBy: {field: id, type: String, hash: Murmur3}
  spaces: [{name: records}]
  # Recommended: turns on TLS and logins. For a running collection, see docs/operate/security.md first.
  # security: {}

# etalon.dev/adopt: ID adopts the volumes of an earlier collection.
annotations: {}

# Allowed ingress, as NetworkPolicy peers. Egress is not restricted.
networkPolicy:
  enabled: true
  # May reach routers; default: all pods in the namespace. A LoadBalancer or NodePort Service gets no traffic from outside the
  # cluster until its source is listed here, for example as - ipBlock: {cidr: 192.0.2.0/24}
  clients:
  - podSelector: {}
  operatorNamespace: etalon-system
  prometheus:              # may reach the metrics ports
  - namespaceSelector: {}
    podSelector: {matchLabels: {app.kubernetes.io/name: prometheus}}
  admins: []               # may also reach storages, like pods in the namespace labelled etalon.dev/admin-of: COLLECTION

# helm test RELEASE writes a record through a router, reads it and deletes it.
test:
  imagePrefix: etalon/     # as in the operator's chart
  image: ""                # default: imagePrefix + etalonctl at the collection's version
  imagePullPolicy: IfNotPresent
  imagePullSecrets: []     # default: spec.router.pod.imagePullSecrets
  # If set, even to {}, it replaces the default: spec.router.pod.securityContext, or else these IDs.
  # podSecurityContext: {runAsUser: 65532, runAsGroup: 65532}
  timeoutSeconds: 300
