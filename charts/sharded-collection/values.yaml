# The collection is named after the release.

# The ShardedCollection spec. Omitted fields use the CRD defaults: kubectl explain shcol.spec
spec:
  version: ""              # Etalon version; default: the chart's appVersion
  shardNum: 3
  # bucketCount and shardBy are fixed at creation. Spaces can be added later.
  bucketCount: 3000
  shardBy: {field: id, type: String, hash: Murmur3}
  spaces: [{name: records}]

# etalon.dev/adopt: ID adopts the volumes of an earlier collection.
annotations: {}

# Allowed ingress, as NetworkPolicy peers. Egress is not restricted.
networkPolicy:
  enabled: true
  clients:                 # may reach routers; default: all pods in the namespace
  - podSelector: {}
  operatorNamespace: etalon-system
  prometheus:              # may reach the metrics ports
  - namespaceSelector: {}
    podSelector: {matchLabels: {app.kubernetes.io/name: prometheus}}
  admins: []               # may also reach storages, like pods in the namespace labelled etalon.dev/admin-of: COLLECTION

# helm test RELEASE writes a record through a router, reads it and deletes it.
test:
  image: ""                # default: etalon/etalonctl at the collection's version
  imagePullPolicy: IfNotPresent
  timeoutSeconds: 300
