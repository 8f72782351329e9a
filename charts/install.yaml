# The Etalon operator and its CRDs: kubectl apply -f install.yaml
# Generated from charts/etalon by charts/render.py; a test checks that it is current.
apiVersion: v1
kind: Namespace
metadata:
  name: etalon-system
  labels:
    app.kubernetes.io/name: etalon
    pod-security.kubernetes.io/enforce: restricted
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: etalon-operator
  namespace: etalon-system
  labels:
    app.kubernetes.io/name: etalon
    app.kubernetes.io/instance: etalon
    app.kubernetes.io/component: operator
    app.kubernetes.io/version: "0.4.0"
automountServiceAccountToken: false
---
# ShardedCollection. Needs Kubernetes 1.30 or newer (rules that tell a creation from a change).
# `kubectl explain shcol.spec` shows the descriptions. operator/manifest compiles this schema in, to check a spec without an
# API server, and has the same defaults and rules. A new rule must let a stored object pass that already breaks it: see oldSelf.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: shardedcollections.sharding.etalon.dev
spec:
  group: sharding.etalon.dev
  scope: Namespaced
  names: {kind: ShardedCollection, listKind: ShardedCollectionList, plural: shardedcollections, singular: shardedcollection, shortNames: [shcol]}
  versions:
  - name: v1alpha1
    served: true
    storage: true
    subresources:
      status: {}
      scale: {specReplicasPath: .spec.shardNum, statusReplicasPath: .status.shardNum, labelSelectorPath: .status.selector}
    additionalPrinterColumns:
    - {name: Ready, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].status', description: Whether the collection matches its spec}
    - {name: Shards, type: string, jsonPath: .status.servingShards, description: Serving shards / desired shards}
    - {name: Routers, type: integer, jsonPath: .status.routers.readyReplicas, description: Ready routers}
    - {name: Buckets, type: integer, jsonPath: .status.routingModulus, description: Total number of buckets}
    - {name: Disbalance, type: string, jsonPath: .status.disbalance, description: Largest deviation of a shard from its etalon}
    - {name: Step, type: string, jsonPath: .status.resharding.step, description: Current resharding step}
    - {name: Format, type: integer, priority: 1, jsonPath: .status.format, description: Data format in force}
    - {name: Backup, type: date, priority: 1, jsonPath: .status.backup.lastSuccess.time, description: Time since the last successful backup}
    - {name: Age, type: date, jsonPath: .metadata.creationTimestamp, description: Time since creation}
    schema:
      openAPIV3Schema:
        type: object
        required: [spec]
        description: >-
          A sharded, replicated key-value collection. The operator runs its shards and routers, and moves buckets between
          shards when the shard count, weights or locks change. It never modifies the spec. To adopt the volumes of another
          collection, set the annotation etalon.dev/adopt to that collection's ID (1 to 16 hex digits). Without it, such
          volumes are left untouched. The annotation etalon.dev/abandon, which etalonctl abandon sets, lists the UIDs of lost shards
          to remove without their data (16 hex digits each, separated by commas).
        x-kubernetes-validations:
        - rule: self.metadata.name.size() <= 40
          messageExpression: "'the name must be at most 40 characters, it has %d: pod names and labels are derived from it; choose a shorter one'.format([self.metadata.name.size()])"
          message: 'the name must be at most 40 characters: pod names and labels are derived from it; choose a shorter one'
        - rule: self.metadata.name.size() > 40 || self.metadata.name.matches('^[a-z]([-a-z0-9]*[a-z0-9])?$')
          message: 'the name must consist of lowercase letters, digits and "-", begin with a letter and not end with "-": Services are named after it'
        # It can be added back to a collection that was created with it, as a rollback does.
        - rule: >-
            !has(self.spec.restoreFrom) || has(oldSelf.spec.restoreFrom) ||
            has(self.status) && has(self.status.conditions) && self.status.conditions.exists(c, c.type == 'Restored')
          fieldPath: .spec.restoreFrom
          message: 'can be set only at creation: restore into a new collection'
        properties:
          apiVersion: {type: string}
          kind: {type: string}
          metadata: {type: object}
          spec:
            type: object
            required: [version, shardNum, shardBy]
            description: Desired state of the collection.
            x-kubernetes-validations:
            - rule: oldSelf.hasValue() || has(self.restoreFrom) || self.bucketCount < 1 || self.shardNum <= self.bucketCount
              optionalOldSelf: true
              fieldPath: .shardNum
              messageExpression: "'must be at most bucketCount (%d) when the collection is created: lower shardNum or raise bucketCount, which cannot be changed later'.format([self.bucketCount])"
              message: 'must be at most bucketCount when the collection is created: lower shardNum or raise bucketCount, which cannot be changed later'
            - rule: '!has(self.users) || size(self.users) == 0 || has(self.security)'
              fieldPath: .users
              message: 'users need spec.security: add `security: {}` to turn it on'
            # A larger spec would exceed the cost limit of a rule. The operator checks it instead.
            - rule: >-
                !has(self.users) || has(self.spaces) && size(self.users) * size(self.spaces) > 10000 ||
                self.users.all(u, !has(u.grants) || (has(self.spaces) ?
                sets.contains(self.spaces.map(s, s.name) + ['*'], u.grants.map(g, g.space)) : u.grants.all(g, g.space == '*'))) ||
                oldSelf.hasValue() && has(oldSelf.value().users) && self.users == oldSelf.value().users &&
                (has(self.spaces) ? has(oldSelf.value().spaces) && self.spaces == oldSelf.value().spaces : !has(oldSelf.value().spaces))
              optionalOldSelf: true
              fieldPath: .users
              message: 'every grant must name a space of spec.spaces, or "*"'
            - rule: '!has(self.restoreFrom) || !has(self.maxFormat) || self.maxFormat >= 5'
              fieldPath: .maxFormat
              message: must be at least 5 with restoreFrom
            - rule: '!has(self.backup) || !has(self.backup.continuous) || has(self.changes)'
              fieldPath: .backup.continuous
              message: 'needs spec.changes: add `changes: {}` to turn it on'
            - rule: >-
                !has(self.backup) || !has(self.backup.continuous) || !has(self.changes) ||
                self.changes.retentionSeconds / 4 >= self.backup.continuous.intervalSeconds
              fieldPath: .changes.retentionSeconds
              message: must be at least 4 times backup.continuous.intervalSeconds, or changes expire before they are archived
            properties:
              version:
                type: string
                maxLength: 63
                description: >-
                  Etalon version to run, such as 0.3.0. It is used as the image tag. Upgrading only the operator restarts no
                  pods.
                x-kubernetes-validations:
                - rule: self.matches('^[a-zA-Z0-9]([a-zA-Z0-9._-]*[a-zA-Z0-9])?$')
                  message: 'must be a version of Etalon, such as 0.3.0: it is the tag of the images'
              maxFormat:
                type: integer
                format: int32
                minimum: 1
                maximum: 1000000
                description: >-
                  The highest data format that the operator may put in force. Set it to status.format before an upgrade to
                  keep a rollback possible. If absent, the format is raised as soon as all storages and routers support a
                  higher one. A format cannot be lowered.
              shardNum:
                type: integer
                format: int32
                description: >-
                  Number of shards, 1 to 1024. It can be changed at any time, also with kubectl scale. New shards receive
                  buckets; surplus shards are drained and removed.
                x-kubernetes-validations:
                - rule: self >= 1 && self <= 1024
                  message: 'must be 1 to 1024: to suspend reconciliation set spec.paused; to remove the collection delete it'
              bucketCount:
                type: integer
                format: int32
                default: 3000
                description: >-
                  Number of buckets that keys are hashed into, 1 to 1048576 and at least shardNum. Fixed at creation. Choose
                  100 to 1000 per shard at the largest expected shard count.
                x-kubernetes-validations:
                - rule: self >= 1 && self <= 1048576
                  message: must be 1 to 1048576; choose 100 to 1000 per shard at the largest expected shard count
                - rule: self == oldSelf
                  messageExpression: "'is fixed at creation: set it back to %d'.format([oldSelf])"
                  message: 'is fixed at creation: set it back'
              shardBy:
                type: object
                required: [field, type, hash]
                description: >-
                  How routers hash a sharding key to find its bucket. The caller passes the key. Fixed at creation.
                x-kubernetes-validations:
                - rule: self == oldSelf
                  message: 'is fixed at creation because it determines the bucket of every record: set it back, or create another collection and copy the records'
                - rule: self.type != 'Int64' || self.hash != 'VshardCrc32c'
                  fieldPath: .hash
                  message: 'VshardCrc32c hashes String keys only: choose Murmur3 or Crc32 for Int64'
                properties:
                  field:
                    type: string
                    maxLength: 255
                    description: Name of the sharding key. etalonctl import reads the key from this field of each document.
                    x-kubernetes-validations:
                    - rule: self.matches('^[^()\\s]+$')
                      message: 'must name one field, without parentheses or spaces: pass a composite key as one string'
                    - rule: oldSelf.hasValue() || !self.contains('\v')
                      optionalOldSelf: true
                      message: must not contain a vertical tab
                  type: {type: string, enum: [Int64, String], description: Type of the sharding key.}
                  hash: {type: string, enum: [Murmur3, Crc32, VshardCrc32c], description: Hash function. VshardCrc32c supports String keys only.}
              replicasPerShard:
                type: integer
                format: int32
                default: 3
                description: 'Number of replicas of each shard: 1, 3 or 5. A write is acknowledged once a majority has stored it.'
                x-kubernetes-validations:
                - rule: self in [1, 3, 5]
                  message: 'must be 1, 3 or 5: an even number adds cost, not safety'
              spaces:
                type: array
                maxItems: 1000
                x-kubernetes-list-type: map
                x-kubernetes-list-map-keys: [name]
                description: >-
                  Named tables. Records with the same sharding key share a bucket across all spaces. Spaces can be added. One
                  that is removed from this list is kept with its records, and reported. To delete it, set its state.
                items:
                  type: object
                  required: [name]
                  properties:
                    name:
                      type: string
                      minLength: 1
                      maxLength: 63
                      description: Name of the space.
                      x-kubernetes-validations:
                      - rule: size(bytes(self)) <= 63
                        message: must be at most 63 bytes in UTF-8
                    ttl:
                      type: object
                      description: >-
                        Lets records expire; write {} for no default. An existing space can neither gain nor lose it. The space
                        is created once data format 6 is in force.
                      properties:
                        defaultSeconds: {type: integer, format: int64, minimum: 1, maximum: 3155760000, description: 'TTL of a write that gives none. If absent, such records never expire. A change affects only later writes.'}
                    state:
                      type: string
                      enum: [Open, Closed, Dropped]
                      description: >-
                        Open if absent. Closed rejects all calls and keeps the records. Dropped closes the space, and deletes it
                        for good after dropGraceSeconds. Both need data format 7.
              dropGraceSeconds: {type: integer, format: int64, minimum: 0, maximum: 2592000, description: 'How long a Dropped space stays closed before it is deleted. If absent, 3600. It starts again if the operator restarts.'}
              changes:
                type: object
                description: >-
                  If present, each shard keeps a journal of its changes, which clients can watch. {} selects the defaults.
                  Removing it deletes the journals. Needs data format 7.
                properties:
                  retentionSeconds: {type: integer, format: int64, minimum: 10, maximum: 3153600000, default: 21600, description: How long a shard keeps a change.}
                  maxBytesPerShard:
                    x-kubernetes-int-or-string: true
                    default: 2Gi
                    maxLength: 32
                    description: Size limit of each journal, at least 1Mi. It overrides the retention. At most a fifth of the volume is used.
                    x-kubernetes-validations:
                    - rule: isQuantity(string(self)) && !quantity(string(self)).isLessThan(quantity('1Mi'))
                      message: must be a size of at least 1Mi
                  consumers:
                    type: array
                    maxItems: 16
                    x-kubernetes-list-type: set
                    items: {type: string, maxLength: 63, pattern: '^[a-z0-9]([-a-z0-9]*[a-z0-9])?$'}
                    description: Names of readers whose lag is reported. A retired shard stays until they have read it, but not beyond the retention.
                  retiredShardSeconds: {type: integer, format: int64, minimum: 0, maximum: 3153600000, default: 600, description: 'How long a retired shard stays for all other readers, but not beyond the retention.'}
              shards:
                type: array
                maxItems: 1024
                x-kubernetes-list-type: map
                x-kubernetes-list-map-keys: [name]
                description: Per-shard overrides. Shards that are not listed use the defaults.
                items:
                  type: object
                  required: [name]
                  properties:
                    name:
                      type: string
                      maxLength: 63
                      description: 'Name of the shard, as in status.shards: shard-0, shard-1, ...'
                      x-kubernetes-validations:
                      - rule: self.matches('^shard-(0|[1-9][0-9]{0,8})$')
                        message: 'invalid shard name: shards are named shard-0, shard-1, ...; see status.shards'
                    weight:
                      type: integer
                      format: int32
                      default: 100
                      description: Relative share of the buckets that the shard holds, 0 to 1000000. 0 empties the shard.
                      x-kubernetes-validations:
                      - rule: self >= 0 && self <= 1000000
                        message: 'must be 0 to 1000000: 0 empties the shard, 100 is the default'
                    policy:
                      type: string
                      enum: [Balanced, Locked, Draining]
                      default: Balanced
                      description: >-
                        Balanced: the shard holds its weighted share. Locked: it neither sends nor receives buckets.
                        Draining: it is emptied, and removed first when shardNum is lowered.
              rebalancing:
                type: object
                default: {}
                description: How buckets are moved between shards.
                x-kubernetes-validations:
                - rule: '!has(self.mode) || self.mode != ''Manual'' || has(self.shard) && self.shard.matches(''^shard-(0|[1-9][0-9]{0,8})$'')'
                  fieldPath: .shard
                  message: must name the shard that runs the rebalancer when the mode is Manual, such as shard-0
                properties:
                  mode:
                    type: string
                    enum: [Automatic, Manual, Disabled]
                    default: Automatic
                    description: >-
                      Automatic: one shard is chosen to run the rebalancer. Manual: the shard named in the shard field runs
                      it. Disabled: the rebalancer moves no buckets. A split after shardNum is raised still runs.
                  shard: {type: string, maxLength: 63, description: 'In Manual mode, the shard whose leader runs the rebalancer.'}
                  maxFreezeMilliseconds: {type: integer, format: int32, minimum: 1, maximum: 10000, default: 5, description: A moving bucket is frozen once its remaining changes can be sent in this time. The write pause itself is longer.}
                  disbalanceThresholdPercent: {type: number, minimum: 0, maximum: 100, default: 1, description: Deviation of a shard from its etalon (target bucket count) above which buckets move.}
                  maxSendingPerShard: {type: integer, format: int32, minimum: 1, maximum: 1000000, default: 4, description: Maximum number of concurrent outgoing bucket transfers per shard.}
                  maxReceivingPerShard: {type: integer, format: int32, minimum: 1, maximum: 1000000, default: 16, description: Maximum number of concurrent incoming bucket transfers per shard.}
                  maxTransferBytesPerSecond:
                    x-kubernetes-int-or-string: true
                    default: 200Mi
                    maxLength: 32
                    description: Limit on each shard's outgoing transfer rate, such as 200Mi. 0 means no limit.
                    x-kubernetes-validations:
                    - rule: "type(self) == int ? self >= 0 : self.matches('^([0-9]+|[0-9]+([.][0-9]+)?([kMGTPE]|[KMGTPE]i|[eE][0-9]{1,2}))$')"
                      message: must be a number of bytes such as 200Mi; 0 is no limit
                  pace:
                    type: string
                    enum: [Adaptive, Full]
                    default: Adaptive
                    description: 'Adaptive: moves yield to calls. Full: moves run at full speed. maxTransferBytesPerSecond limits both.'
                  balanceBy:
                    type: string
                    enum: [Buckets, Bytes]
                    default: Buckets
                    description: >-
                      What the rebalancer evens out: bucket counts or stored bytes. With Bytes, the disbalance threshold
                      is at least 10 percent.
              resharding:
                type: object
                default: {}
                description: How buckets are redistributed when shardNum changes.
                properties:
                  strategy:
                    type: string
                    enum: [Automatic, Split, Weights]
                    default: Automatic
                    description: 'Split: each new shard takes half of an old one at once. Weights: the rebalancer moves the fewest buckets. Automatic: Split if the shard count doubles, every shard has one bucket, or there are fewer buckets than shards; otherwise Weights.'
              scaleDown:
                type: object
                default: {}
                description: What happens when shardNum is lowered.
                properties:
                  policy:
                    type: string
                    enum: [Drain, Forbid]
                    default: Drain
                    description: >-
                      Drain: surplus shards are emptied and then removed. Forbid: no shard is removed, and the
                      ScaleDownBlocked condition is set.
              paused: {type: boolean, default: false, description: Suspends reconciliation. The operator still reports status but changes nothing. Kubernetes still restarts pods that exit.}
              storage:
                type: object
                default: {}
                description: Storage pods, which hold the records.
                properties:
                  image: &image
                    type: string
                    maxLength: 512
                    description: Overrides the image derived from spec.version. Pin it by digest.
                  dataVolumeClaim:
                    type: object
                    default: {}
                    description: PersistentVolumeClaim of each replica.
                    properties:
                      storageClassName: {type: string, maxLength: 253, pattern: '^([a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*)?$', description: 'StorageClass of the volumes. Defaults to the cluster''s default class. A change applies to new volumes; the collection is Stalled until the old ones are replaced.'}
                      accessModes:
                        type: array
                        maxItems: 4
                        x-kubernetes-list-type: atomic
                        default: [ReadWriteOnce]
                        description: ReadWriteOnce or ReadWriteOncePod. A change applies to new volumes, like that of storageClassName.
                        items: {type: string, enum: [ReadWriteOnce, ReadWriteOncePod, ReadWriteMany, ReadOnlyMany]}
                        x-kubernetes-validations:
                        - rule: self.exists(m, m != 'ReadOnlyMany') && (size(self) == 1 || !('ReadWriteOncePod' in self))
                          message: must allow writing, and ReadWriteOncePod must stand alone
                      resources:
                        type: object
                        description: Resources of the claim.
                        default: {}
                        properties:
                          requests:
                            type: object
                            description: Requested resources of the claim.
                            default: {}
                            properties:
                              storage:
                                x-kubernetes-int-or-string: true
                                default: 10Gi
                                maxLength: 32
                                description: >-
                                  Volume size. It can be increased if the StorageClass allows expansion. Volumes never
                                  shrink: after a decrease, they keep their size.
                                x-kubernetes-validations:
                                - rule: isQuantity(string(self)) && quantity(string(self)).isGreaterThan(quantity('0'))
                                  message: must be a size such as 10Gi
                  volumeRetention:
                    type: object
                    default: {}
                    description: What happens to volumes that are no longer used. Retain keeps them and their records.
                    properties:
                      whenScaled: {type: string, enum: [Retain, Delete], default: Retain, description: Applies when a shard or a replica is removed.}
                      whenDeleted: {type: string, enum: [Retain, Delete], default: Retain, description: 'Applies when the collection is deleted. Delete adds a finalizer, so the deletion waits for the operator.'}
                  replaceLostReplicas:
                    type: object
                    description: >-
                      If present, the operator deletes the volume of a replica whose node stays down, and copies the shard to a
                      new one. It needs three or five replicas.
                    properties:
                      afterSeconds: {type: integer, format: int32, minimum: 60, maximum: 2592000, default: 1800, description: How long the node and the replica must have been down.}
                      maxLostNodes: {type: integer, format: int32, minimum: 1, maximum: 1000, default: 1, description: Nothing is replaced while more of the collection's nodes are down.}
                  autoGrow:
                    type: object
                    required: [maxSize]
                    description: If present, the operator enlarges all volumes when one of them fills up. The StorageClass must allow expansion.
                    properties:
                      maxSize:
                        x-kubernetes-int-or-string: true
                        maxLength: 32
                        description: No volume grows beyond this size.
                        x-kubernetes-validations:
                        - rule: isQuantity(string(self)) && quantity(string(self)).isGreaterThan(quantity('0'))
                          message: must be a size such as 500Gi
                      atPercent: {type: integer, format: int32, minimum: 50, maximum: 95, default: 70, description: The volumes grow when one has been fuller than this for five minutes.}
                      byPercent: {type: integer, format: int32, minimum: 10, maximum: 400, default: 50, description: The smallest step.}
                      minIntervalSeconds: {type: integer, format: int32, minimum: 0, maximum: 2592000, default: 21600, description: The shortest time between two steps.}
                  antiAffinity:
                    type: string
                    enum: [Required, Preferred]
                    description: >-
                      Required, the default: two replicas of a shard never share a node. Preferred: they do if there are too
                      few nodes.
                  memoryBudget:
                    x-kubernetes-int-or-string: true
                    maxLength: 32
                    description: >-
                      Memory that a storage divides among its cache, changes, request IDs and queues; at least 256Mi. Defaults
                      to the container's memory limit, which it should not exceed.
                    x-kubernetes-validations:
                    - rule: isQuantity(string(self)) && !quantity(string(self)).isLessThan(quantity('256Mi'))
                      message: must be a size of at least 256Mi
                  diskReserve:
                    x-kubernetes-int-or-string: true
                    maxLength: 32
                    description: >-
                      Free space below which a replica treats its volume as full. Defaults to 5 % of the volume, between 64Mi
                      and 4Gi.
                    x-kubernetes-validations:
                    - rule: isQuantity(string(self)) && quantity(string(self)).isGreaterThan(quantity('0'))
                      message: must be a size such as 1Gi
                  electionTimeoutMilliseconds:
                    type: integer
                    format: int32
                    minimum: 500
                    maximum: 60000
                    description: A follower starts an election after one to two times this without its leader. Defaults to 500.
                  syncTimeoutMilliseconds:
                    type: integer
                    format: int32
                    minimum: 1000
                    maximum: 600000
                    description: A leader steps down when its disk completes no log write for this long. Defaults to 1000.
                  scrubIntervalHours:
                    type: integer
                    format: int32
                    minimum: 0
                    maximum: 8760
                    description: Each replica reads all of its files once in this time, to find damage. 0 turns that off. Defaults to 168.
                  resources: &resources
                    type: object
                    description: CPU and memory of the container, as in a Pod. If set, it replaces all default requests and limits.
                    properties:
                      requests:
                        type: object
                        description: Resource requests of the container.
                        maxProperties: 16
                        additionalProperties: &quantity
                          x-kubernetes-int-or-string: true
                          pattern: '^[0-9]+([.][0-9]+)?(m|k|[MGTPE]|[KMGTPE]i|[eE][0-9]+)?$'
                      limits: {type: object, maxProperties: 16, additionalProperties: *quantity, description: Resource limits of the container.}
                  pod: &pod
                    type: object
                    description: Additional pod settings. The fields have the same meaning as in a Pod.
                    properties:
                      labels: {type: object, maxProperties: 64, additionalProperties: {type: string}, description: Additional pod labels.}
                      annotations: {type: object, maxProperties: 64, additionalProperties: {type: string}, description: Additional pod annotations.}
                      nodeSelector: {type: object, maxProperties: 64, additionalProperties: {type: string}, description: Labels that a node must have to run the pods.}
                      tolerations:
                        type: array
                        description: Node taints that the pods tolerate.
                        maxItems: 64
                        x-kubernetes-list-type: atomic
                        items:
                          type: object
                          properties:
                            key: {type: string, description: Taint key. Empty matches all keys.}
                            operator: {type: string, enum: [Exists, Equal], description: How the taint value is matched.}
                            value: {type: string, description: 'Taint value, for the operator Equal.'}
                            effect: {type: string, enum: [NoSchedule, PreferNoSchedule, NoExecute], description: 'Taint effect. If absent, all effects match.'}
                            tolerationSeconds: {type: integer, format: int64, description: How long a NoExecute taint is tolerated before eviction.}
                      affinity:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                        description: Added to the rules that keep the replicas of a shard on different nodes.
                      priorityClassName: {type: string, maxLength: 253, description: PriorityClass of the pods.}
                      imagePullSecrets:
                        type: array
                        description: Secrets used to pull the images.
                        maxItems: 16
                        x-kubernetes-list-type: map
                        x-kubernetes-list-map-keys: [name]
                        items:
                          type: object
                          required: [name]
                          properties:
                            name: {type: string, maxLength: 253, description: Name of a Secret in the collection's namespace.}
                      securityContext:
                        type: object
                        description: >-
                          User and group IDs of the pods. If absent, user, group and fsGroup are 65532. If present, only the
                          given IDs are set, so {} leaves all of them to the cluster, as OpenShift requires.
                        properties:
                          runAsUser: {type: integer, format: int64, minimum: 1, maximum: 2147483647, description: User ID. The pods never run as root.}
                          runAsGroup: {type: integer, format: int64, minimum: 0, maximum: 2147483647, description: Primary group ID.}
                          fsGroup: {type: integer, format: int64, minimum: 0, maximum: 2147483647, description: Group that owns the volumes.}
                          supplementalGroups:
                            type: array
                            maxItems: 64
                            x-kubernetes-list-type: atomic
                            description: Additional group IDs.
                            items: {type: integer, format: int64, minimum: 0, maximum: 2147483647}
                      topologySpreadConstraints:
                        type: array
                        maxItems: 16
                        x-kubernetes-list-type: atomic
                        description: >-
                          Replaces the default constraints. One without a labelSelector applies to the replicas of each shard,
                          or to the routers.
                        items: {type: object, x-kubernetes-preserve-unknown-fields: true}
                      volumes:
                        type: array
                        maxItems: 32
                        x-kubernetes-list-type: map
                        x-kubernetes-list-map-keys: [name]
                        description: Additional volumes.
                        items:
                          type: object
                          required: [name]
                          x-kubernetes-preserve-unknown-fields: true
                          properties:
                            name:
                              type: string
                              maxLength: 63
                              description: Name of the volume.
                              x-kubernetes-validations:
                              - rule: "!(self in ['data', 'topology'])"
                                message: 'data and topology are volumes of the operator: choose another name'
                      volumeMounts:
                        type: array
                        maxItems: 32
                        x-kubernetes-list-type: atomic
                        description: Additional mounts of the main container.
                        items: {type: object, x-kubernetes-preserve-unknown-fields: true}
                      serviceAccountName: {type: string, maxLength: 253, description: ServiceAccount that the pods run as.}
                      env:
                        type: array
                        description: Additional environment variables.
                        maxItems: 128
                        x-kubernetes-list-type: map
                        x-kubernetes-list-map-keys: [name]
                        items:
                          type: object
                          required: [name]
                          properties:
                            name:
                              type: string
                              minLength: 1
                              description: Name of the variable.
                              x-kubernetes-validations:
                              - rule: self != 'POD_NAME'
                                message: 'POD_NAME is set by the operator: choose another name'
                            value: {type: string, description: Literal value of the variable.}
                            valueFrom: {type: object, x-kubernetes-preserve-unknown-fields: true, description: 'Source of the value, such as a Secret or ConfigMap key.'}
              router:
                type: object
                default: {}
                description: Router pods, which applications connect to.
                properties:
                  replicas: {type: integer, format: int32, minimum: 0, maximum: 1024, default: 2, description: Number of routers.}
                  autoscaled:
                    type: boolean
                    description: >-
                      Leaves the number of routers to an autoscaler of the Deployment NAME-router. replicas is then only the
                      initial number.
                  image: *image
                  resources: *resources
                  pod: *pod
                  configUpdate:
                    type: string
                    enum: [Rolling, Live]
                    default: Rolling
                    description: >-
                      How routers receive a new topology. Rolling: pods are replaced one by one. Live: running pods load it
                      without a restart.
                  service:
                    type: object
                    default: {}
                    description: Service in front of the routers. It has the same name as the collection.
                    properties:
                      type: {type: string, enum: [ClusterIP, NodePort, LoadBalancer], default: ClusterIP, description: Type of the Service.}
                      annotations: {type: object, maxProperties: 64, additionalProperties: {type: string}, description: Additional Service annotations.}
              sidecar:
                type: object
                default: {}
                description: Container in each storage pod that exports Prometheus metrics.
                properties:
                  image: *image
                  resources: *resources
              zones:
                type: object
                default: {}
                description: Zone-aware leader placement and read routing.
                properties:
                  topologyKey: {type: string, minLength: 1, maxLength: 317, default: topology.kubernetes.io/zone, description: Node label that holds the zone name.}
                  leader: {type: string, maxLength: 63, description: Preferred zone for shard leaders.}
                  distances:
                    type: array
                    maxItems: 1024
                    x-kubernetes-list-type: map
                    x-kubernetes-list-map-keys: [from, to]
                    description: >-
                      Distances between zones. Reads that may use a follower prefer the replica at the smallest distance.
                    items:
                      type: object
                      required: [from, to, distance]
                      properties:
                        from: {type: string, minLength: 1, maxLength: 63, description: Zone of the router.}
                        to: {type: string, minLength: 1, maxLength: 63, description: Zone of the replica.}
                        distance: {type: integer, format: int32, minimum: 0, maximum: 1000000, description: Relative distance; smaller is preferred.}
              functionsConfigMapRef:
                type: object
                required: [name]
                description: >-
                  Source of the stored functions. Each key NAME.lua of this ConfigMap is a Lua module. Changes roll out without
                  a restart, and the FunctionsReady condition reports the result. Needs data format 4.
                properties:
                  name: {type: string, minLength: 1, maxLength: 253, description: 'Name of a ConfigMap in the same namespace. Locally, a directory, relative to that of the manifest.'}
              security:
                type: object
                description: >-
                  Turns on mutual TLS and authentication; {} selects the defaults. Adding it to a running collection, or
                  removing it, restarts each pod once. The Secure condition reports the progress. If absent, all traffic is
                  plaintext and nobody is authenticated.
                properties:
                  allowPlaintextClients:
                    type: boolean
                    default: false
                    description: >-
                      Routers also accept applications without TLS and credentials, with access to all data. Set it while
                      you move applications to their users' Secrets.
                  certificateLifetimeSeconds:
                    type: integer
                    format: int64
                    default: 7776000
                    minimum: 30
                    maximum: 3153600000
                    description: Lifetime of the certificates that the operator issues. They are renewed after a third of it, without a restart.
                  caLifetimeSeconds:
                    type: integer
                    format: int64
                    default: 315360000
                    minimum: 30
                    maximum: 3153600000
                    description: Lifetime of the next CA that the operator creates. A CA is rotated after two thirds of its lifetime.
                  caRotation: {type: integer, format: int64, default: 0, minimum: 0, description: Change this number to rotate the CA now.}
                  rotationGraceSeconds:
                    type: integer
                    format: int64
                    default: 3600
                    minimum: 0
                    maximum: 3153600000
                    description: >-
                      Time that applications have to pick up a changed Secret. An old password, user key or CA stays valid
                      for this long after its successor is in the users' Secrets.
                  secrets:
                    type: object
                    description: >-
                      Secrets with ca.crt, tls.crt and tls.key, such as those of cert-manager, to use instead of certificates
                      from the operator's CA. The operator checks and copies them, and never changes them.
                    properties:
                      storage: {type: string, maxLength: 253, pattern: '^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$', description: Name of the Secret with the certificate that all storages share.}
                      router: {type: string, maxLength: 253, pattern: '^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$', description: Name of the Secret with the certificate of the routers.}
                      operator: {type: string, maxLength: 253, pattern: '^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$', description: Name of the Secret with the client certificate of the operator.}
              users:
                type: array
                maxItems: 100
                x-kubernetes-list-type: map
                x-kubernetes-list-map-keys: [name]
                description: >-
                  The users, at most 100. Each gets a Secret COLLECTION-user-NAME for applications to mount. The user admin
                  exists with the admin grant unless this list defines it. Needs spec.security.
                items:
                  type: object
                  required: [name]
                  properties:
                    name: {type: string, maxLength: 63, pattern: '^[a-z0-9]([-a-z0-9]*[a-z0-9])?$', description: 'Name of the user: lowercase letters, digits and "-".'}
                    authentication: {type: string, enum: [Password, Certificate], default: Password, description: The credential that the operator generates.}
                    admin: {type: boolean, default: false, description: 'Grants everything on every space, and the admin commands of etalonctl.'}
                    rotation: {type: integer, format: int64, default: 0, minimum: 0, description: Change this number to get a new password or key.}
                    grants:
                      type: array
                      maxItems: 32
                      x-kubernetes-list-type: atomic
                      description: What the user may do, in at most 32 entries. Everything else is denied.
                      items:
                        type: object
                        required: [space, allow]
                        properties:
                          space: {type: string, minLength: 1, maxLength: 63, description: 'A space of spec.spaces, or "*" for all spaces.'}
                          allow:
                            type: array
                            minItems: 1
                            x-kubernetes-list-type: set
                            items: {type: string, enum: [Read, Write, Function, Watch]}
                            description: Any of Read, Write, Function and Watch. None implies another.
              restoreFrom:
                type: object
                description: >-
                  Fills a new collection from a backup, which must have the same bucketCount, shardBy.type and shardBy.hash.
                  The collection serves nothing until the Restored condition is true. This can be set only at creation, corrected during the restore, and removed after
                  it. {} waits for you to run etalonctl restore.
                x-kubernetes-validations:
                - rule: has(self.location) || !has(self.backup) && !has(self.source)
                  fieldPath: .location
                  message: is required with backup or source
                - rule: '!has(self.allowPartial) || !self.allowPartial || has(self.backup)'
                  fieldPath: .backup
                  message: is required with allowPartial
                - rule: '!has(self.skipDamaged) || !self.skipDamaged || has(self.location)'
                  fieldPath: .location
                  message: is required with skipDamaged
                - rule: has(self.location) || !has(self.time) && !has(self.point)
                  fieldPath: .location
                  message: is required with time or point
                - rule: '!has(self.time) || !has(self.point)'
                  fieldPath: .point
                  message: cannot be combined with time
                - rule: '!has(self.allowPartial) || !self.allowPartial || !has(self.time) && !has(self.point)'
                  fieldPath: .allowPartial
                  message: cannot be combined with time or point
                - rule: '!has(self.workLocation) || has(self.time) || has(self.point)'
                  fieldPath: .workLocation
                  message: applies only with time or point
                - rule: "!has(self.workLocation) || !self.workLocation.url.startsWith('s3://') || has(self.location) && self.location.url.startsWith('s3://')"
                  fieldPath: .workLocation.url
                  message: can be in S3 only if location is, whose endpoint and credentials it uses
                properties:
                  location: &location
                    type: object
                    required: [url]
                    description: Where the backups are kept.
                    x-kubernetes-validations:
                    - rule: self.url.startsWith('s3://') != has(self.claimName)
                      fieldPath: .claimName
                      message: is required if url is a directory, and not allowed if it is in S3
                    - rule: "!self.url.startsWith('s3://') || has(self.credentialsSecretRef) != (has(self.ambientCredentials) && self.ambientCredentials)"
                      fieldPath: .credentialsSecretRef
                      message: S3 needs either credentialsSecretRef or ambientCredentials, and not both
                    - rule: "self.url.startsWith('s3://') || !has(self.provider)"
                      fieldPath: .provider
                      message: applies only to a url that starts with s3://
                    - rule: "self.url.startsWith('s3://') || !has(self.endpoint) && !has(self.region) && !has(self.credentialsSecretRef) && !(has(self.ambientCredentials) && self.ambientCredentials)"
                      fieldPath: .url
                      message: must start with s3:// if endpoint, region or credentials are set
                    properties:
                      url: &url
                        type: string
                        minLength: 1
                        maxLength: 1024
                        description: s3://BUCKET/PREFIX, or a directory inside the claim. Locally, a directory is relative to that of the manifest.
                        x-kubernetes-validations:
                        - rule: self.matches('^s3://[-._a-zA-Z0-9]+(/|$)') || !self.contains('://')
                          message: must be s3://BUCKET/PREFIX or a directory; the server's address belongs in endpoint
                        - rule: "!self.matches('(^|/)[.][.](/|$)|[[:cntrl:]]')"
                          message: must not contain ".." or control characters
                      claimName: &claimName {type: string, maxLength: 253, pattern: '^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$', description: PersistentVolumeClaim that holds the directory.}
                      endpoint:
                        type: string
                        maxLength: 1024
                        description: URL of an S3-compatible server. If absent, Amazon S3 is used.
                        x-kubernetes-validations:
                        - rule: self.matches('^https?://[-._a-zA-Z0-9\\[][-._:/a-zA-Z0-9\\[\\]]*$')
                          message: must be a URL such as https://s3.example.com:9000, without credentials or a query
                      region: {type: string, maxLength: 63, pattern: '^[-._a-zA-Z0-9]+$', description: 'Region of the bucket, such as eu-west-1.'}
                      credentialsSecretRef:
                        type: object
                        required: [name]
                        description: Secret with the keys AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, and optionally AWS_SESSION_TOKEN and ca.crt.
                        properties:
                          name: {type: string, maxLength: 253, pattern: '^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$', description: Name of a Secret in the same namespace.}
                      ambientCredentials: {type: boolean, description: 'Uses the cloud identity of the pod or its node, which may involve the metadata service.'}
                      provider: {type: string, maxLength: 63, pattern: '^[a-zA-Z0-9]+$', description: 'Kind of S3 store as rclone names it, such as GCS. If absent, it is AWS, or Other with an endpoint. Needs version 0.3.0.'}
                      encryptionKeySecretRef:
                        type: object
                        required: [name, key]
                        description: Key with which the location is encrypted. Its backups cannot be read without it. Needs version 0.3.0.
                        properties:
                          name: {type: string, maxLength: 253, pattern: '^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$', description: Name of a Secret in the same namespace.}
                          key: {type: string, maxLength: 253, pattern: '^[.]?[-_a-zA-Z0-9][-._a-zA-Z0-9]*$', description: Entry of the Secret that holds the encryption key.}
                      serviceAccountName: {type: string, maxLength: 253, pattern: '^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$', description: 'ServiceAccount of the Jobs, for ambient credentials. Only with this field may their pods get a token.'}
                  backup: {type: string, maxLength: 24, pattern: '^[0-9]{8}-[0-9]{6}-[0-9a-f]{8}$', description: 'ID of the backup. If absent, the newest complete one is restored.'}
                  source: {type: string, maxLength: 40, pattern: '^[-a-zA-Z0-9]+$', description: 'Name or ID of the collection that was backed up, if the location holds several.'}
                  allowPartial: {type: boolean, description: 'Accepts a partial backup, which the field backup must name. Its missing buckets are created empty.'}
                  skipDamaged: {type: boolean, description: 'Leaves out damaged files instead of stopping. The Restored condition names their buckets. It can be added to a restore that has stopped. Needs version 0.3.0 and data format 6.'}
                  time:
                    type: string
                    maxLength: 64
                    description: >-
                      Restores the state at this time from the archive of changes. It is a time with a zone, such as 2027-01-02T08:14:00Z,
                      or latest. It can be corrected after it was rejected. Needs version 0.4.0.
                    x-kubernetes-validations:
                    # This is the form of a date, a time of day and a zone. The operator also checks their ranges.
                    - rule: >-
                        self == 'latest' || self.matches(
                        r'(?i)^\s*(\d{4}-\d\d?-\d\d?[t\s]|([a-z]+,?\s+)?([a-z]+\s+\d\d?|\d\d?\s+[a-z]+),?(\s+\d{4})?,?\s)\s*' +
                        r'\d\d?:\d\d(:\d\d([.,]\d+)?)?\s*([ap]m\s*)?' +
                        r'(z|utc|gmt|(utc|gmt)?[-+](\d\d?(:\d\d)?|\d{4}))(\s+\d{4})?\s*$')
                      message: must be latest or a time with a zone; write it as 2027-01-02T08:14:00Z or 2027-01-02 10:14 +02:00
                  point: {type: string, maxLength: 63, pattern: '^[-.a-z0-9]+$', description: 'Restores this restore point from the archive of changes. Needs version 0.4.0.'}
                  workLocation:
                    type: object
                    required: [url]
                    description: >-
                      Where the state at a time or point is rebuilt before it is loaded. If absent, below rebuilt/ in location, which must
                      then be writable. It uses the endpoint, credentials and encryption key of location.
                    x-kubernetes-validations:
                    - rule: self.url.startsWith('s3://') != has(self.claimName)
                      fieldPath: .claimName
                      message: is required if url is a directory, and not allowed if it is in S3
                    properties:
                      url: *url
                      claimName: *claimName
              backup:
                type: object
                required: [location]
                description: Scheduled backups, the archive of changes, and the default location of CollectionBackups. Locally, only the archive works.
                properties:
                  location: *location
                  continuous:
                    type: object
                    description: >-
                      If present, all changes are archived in the location, so that the collection can be restored to a time. {} selects the
                      defaults. Needs spec.changes and version 0.4.0.
                    properties:
                      intervalSeconds: {type: integer, format: int32, minimum: 1, maximum: 3600, default: 30, description: How often changes are uploaded.}
                      maxAgeSeconds: {type: integer, format: int64, minimum: 0, maximum: 3153600000, default: 691200, description: 'Each backup deletes the changes before the oldest base that is younger than this. 0 keeps them for as long as their base.'}
                  schedule:
                    type: string
                    maxLength: 256
                    description: When to back up, as five cron fields in UTC. If absent, backups run only on demand.
                    x-kubernetes-validations:
                    - rule: self.matches('^ *([-*?,/a-zA-Z0-9]+ +){4}[-*?,/a-zA-Z0-9]+ *$')
                      message: must have five fields (minute, hour, day, month, weekday), such as "0 3 * * *"
                  suspend: {type: boolean, default: false, description: 'Starts no more scheduled backups or bases. One that is running continues, and so does the archiver.'}
                  # These two have no default, because an operator of version 0.2.0 rejects them.
                  verify: {type: boolean, description: 'Reads every file of a scheduled backup back before it counts, and before retention runs. Needs version 0.3.0.'}
                  recheckSeconds: {type: integer, format: int64, minimum: 0, maximum: 3153600000, description: 'Scheduled backups read the files that they reuse back at least this often. If absent, every 7 days. Needs version 0.3.0.'}
                  deadlineSeconds: {type: integer, format: int64, minimum: 1, maximum: 2592000, default: 21600, description: A scheduled backup fails if it has not finished within this time.}
                  maxBytesPerSecond:
                    x-kubernetes-int-or-string: true
                    default: 100Mi
                    maxLength: 32
                    description: Limit on the rate at which a backup reads from all storages together. 0 means no limit and no yielding to clients.
                    x-kubernetes-validations:
                    - rule: >-
                        string(self) == '0' || string(self).matches('^([0-9]+|[0-9]+([.][0-9]+)?([kMGTPE]|[KMGTPE]i|[eE][0-9]{1,2}))$') &&
                        !quantity(string(self)).isLessThan(quantity('1Mi'))
                      message: must be a number of bytes of at least 1Mi, or 0 for no limit
                  retention:
                    type: object
                    description: >-
                      Applied to the scheduled backups after each successful one. A backup is kept if either rule keeps it, and the newest
                      is always kept. Without any rule, all are kept.
                    properties:
                      keepLast: {type: integer, format: int32, minimum: 0, maximum: 1000000, description: Keeps this many of the newest backups.}
                      keepSeconds: {type: integer, format: int64, minimum: 0, maximum: 3153600000, description: Keeps the backups that are younger than this.}
              jobs:
                type: object
                description: >-
                  Pods that create, delete and restore backups. They inherit imagePullSecrets, securityContext, nodeSelector, tolerations
                  and serviceAccountName from router.pod, unless these are set here.
                properties:
                  image: *image
                  resources: *resources
                  pod: *pod
          status:
            type: object
            description: Observed state of the collection. Written by the operator.
            # Helm 4 and Flux take a resource without a status for a ready one.
            default: {observedGeneration: -1}
            properties:
              observedGeneration: {type: integer, format: int64, description: Generation of the spec that this status describes.}
              collectionID: {type: string, description: 'Unique ID in hexadecimal, generated once and stored on every volume.'}
              version: {type: string, description: Oldest Etalon version that is running.}
              format: {type: integer, format: int32, description: The data format in force on every shard.}
              supportedFormat: {type: integer, format: int32, description: The highest data format that all running storages and routers support.}
              functionsVersion: {type: integer, format: int64, description: The version of the stored functions that every shard has. Absent if there never were any.}
              volumeSize: {type: string, maxLength: 32, description: The largest size that a volume has requested and been granted.}
              operator:
                type: object
                description: The operator that manages the collection. Any other one leaves it alone.
                properties:
                  name: {type: string, description: 'The namespace and name of its Lease, such as etalon-system/etalon-operator.'}
                  contender: {type: string, description: Another operator that watches the collection.}
                  contested: {type: boolean, description: The contender takes over unless the managing operator resets this within a minute.}
              shardNum: {type: integer, format: int32, description: Number of shards that are not being removed (Normal or Creating).}
              readyShards: {type: integer, format: int32, description: Shards that serve reads and writes.}
              servingShards: {type: string, description: 'Serving shards / desired shards, for display, such as 3/3.'}
              disbalance: {type: string, description: 'Largest deviation of a shard from its etalon, for display, such as 0.4%. It is inf while a shard that should be empty has buckets, and absent while unknown.'}
              routingModulus: {type: integer, format: int64, description: Total number of buckets. A split can double it.}
              topologyVersion: {type: integer, format: int64, description: Latest topology version.}
              selector: {type: string, description: 'Label selector that matches one pod per shard, so that a HorizontalPodAutoscaler counts shards.'}
              shards:
                type: array
                description: State of each shard.
                x-kubernetes-list-type: map
                x-kubernetes-list-map-keys: [name]
                items:
                  type: object
                  required: [name]
                  properties:
                    name: {type: string, description: Name of the shard.}
                    uid: {type: string, description: Unique ID in hexadecimal. Never reused.}
                    state: {type: string, description: 'Creating, Normal, Locked, Draining, Retired or Removed.'}
                    leader: {type: string, description: Pod that accepts writes.}
                    term: {type: integer, format: int64, description: Raft term of the leader.}
                    readyReplicas: {type: integer, format: int32, description: Replicas that respond and are initialized.}
                    buckets: {type: integer, format: int64, description: Buckets that the shard owns. Absent while unknown.}
                    etalon: {type: number, description: Target bucket count of the shard.}
                    disbalancePercent: {type: number, description: 'Deviation of the shard from its etalon. Absent while unknown, and while the etalon is 0 and buckets remain.'}
                    sending: {type: integer, format: int64, description: Buckets being sent to other shards.}
                    receiving: {type: integer, format: int64, description: Buckets being received from other shards.}
                    garbage: {type: integer, format: int64, description: Buckets waiting for garbage collection.}
                    bytes: {type: integer, format: int64, description: 'Approximate size of the records, rounded up.'}
              spaces:
                type: array
                description: State of each space. A name appears twice while its earlier space is being purged.
                items:
                  type: object
                  properties:
                    name: {type: string, description: Name of the space.}
                    state: {type: string, description: 'Open, Closed, Dropping, Purging or Gone. Until Purging, the space can be opened again.'}
                    deleteTime: {type: string, format: date-time, description: When the grace period of a Dropping space ends. Absent until it has begun.}
              changes:
                type: object
                description: State of the change feed. Absent while it is off. Times are rounded to a minute, above 10 minutes to 10 minutes, and above 2 hours to an hour.
                properties:
                  spanSeconds: {type: integer, format: int64, description: 'Shortest time that the journal of a shard covers, rounded down. Absent while unknown.'}
                  consumers:
                    type: array
                    description: State of each consumer in spec.changes.consumers.
                    items:
                      type: object
                      properties:
                        name: {type: string, description: Name of the consumer.}
                        lagSeconds: {type: integer, format: int64, description: 'Age of the oldest change that it has not confirmed, rounded down. Absent while unknown.'}
                  retiredShards:
                    type: array
                    description: The retired shards that stay for readers.
                    items:
                      type: object
                      properties:
                        name: {type: string, description: Name of the shard.}
                        awaited: {type: array, items: {type: string}, description: 'The consumers that have not read it to its end. The archiver is named etalon:archiver.'}
                        remainingSeconds: {type: integer, format: int64, description: 'How much longer it stays at most, rounded up.'}
              archive:
                type: object
                description: State of the archive of changes, as the archiver last reported it. The Archiving condition says whether it keeps up.
                properties:
                  window: {type: string, description: Identifies the unbroken sequence of changes that is being archived.}
                  hasBase: {type: boolean, description: Whether a backup serves as the base of that window.}
                  archivedUntil: {type: string, format: date-time, description: 'Time up to which all shards are archived, rounded down to a minute. Absent while the archive keeps up.'}
              routers:
                type: object
                description: State of the routers.
                properties:
                  replicas: {type: integer, format: int32, description: Desired number of routers.}
                  readyReplicas: {type: integer, format: int32, description: Ready routers.}
                  topologyVersion: {type: integer, format: int64, description: Oldest topology version among the ready routers.}
                  address: {type: string, description: 'Address of the router Service, which balances connections.'}
                  headlessAddress: {type: string, description: 'Address that resolves to all ready routers, for clients that balance calls themselves.'}
              resharding:
                type: object
                description: Progress of the current resharding.
                properties:
                  planID: {type: string, description: 'Changes whenever the target, or the shard that runs the rebalancer, changes.'}
                  step: {type: string, description: Current step; the reason of the Resharding condition.}
                  planned: {type: integer, format: int64, description: Planned bucket transfers.}
                  moved: {type: integer, format: int64, description: Completed bucket transfers.}
                  failed: {type: integer, format: int64, description: Failed transfer attempts.}
                  remaining: {type: integer, format: int64, description: 'Buckets that splits and the rebalancer have yet to move. Absent while unknown.'}
                  bytesMoved: {type: integer, format: int64, description: Bytes transferred.}
                  bytesPerSecond: {type: integer, format: int64, description: 'Rate of all moves and splits, averaged over about 10 s. Absent while no shard sends buckets.'}
                  remainingSeconds: {type: integer, format: int64, description: 'Estimated time until the moves and splits in progress end. Absent while unknown.'}
                  limit: {type: string, description: 'What limits the resharding: Calls, RateLimit, Replica, Target or Nothing.'}
                  limitedBy: {type: string, description: 'If the limit is Replica or Target, the name of that replica or shard.'}
                  startTime: {type: string, format: date-time, description: When the resharding started.}
                  lastProgressTime: {type: string, format: date-time, description: When the resharding last made progress.}
                  message: {type: string, description: 'What the operator is waiting for, and the next step.'}
              backup:
                type: object
                description: State of the scheduled backups and the CollectionBackups.
                properties:
                  scheduledSince: {type: string, format: date-time, description: When the schedule was set or resumed. Absent while it is suspended.}
                  message: {type: string, description: What keeps the schedule or its current Job from working.}
                  lastSuccess:
                    type: object
                    description: The last backup that succeeded.
                    properties:
                      time: {type: string, format: date-time, description: When it finished.}
                      job: {type: string, description: Name of its Job.}
                      backupID: {type: string, description: ID of the backup in its location.}
                      records: {type: integer, format: int64, description: Number of records.}
                      bytes: {type: integer, format: int64, description: Uncompressed size.}
                      storedBytes: {type: integer, format: int64, description: 'Compressed size, including the files shared with earlier backups.'}
                      uploadedBytes: {type: integer, format: int64, description: Compressed size of the files that this backup added.}
                      durationMilliseconds: {type: integer, format: int64, description: Time that the successful attempt took.}
                      verified: {type: boolean, description: True if every file was read back.}
                      damagedFiles: {type: integer, format: int64, description: Damaged files that it found in earlier backups. It uses none of them.}
                      message: {type: string, description: 'Its warnings, such as why the retention failed afterwards.'}
                  lastFailure:
                    type: object
                    description: The last backup Job that failed. It stays after a later success.
                    properties:
                      time: {type: string, format: date-time, description: When it failed.}
                      job: {type: string, description: Name of the Job.}
                      message: {type: string, description: Cause of the failure.}
                  verification:
                    type: object
                    description: The last backup that found damaged files or was verified.
                    properties:
                      time: {type: string, format: date-time, description: When it finished.}
                      job: {type: string, description: Name of its Job.}
                      failed: {type: boolean, description: Whether it found damaged files.}
                      message: {type: string, description: Cause of the failure.}
                  retention:
                    type: object
                    description: The last attempt to delete expired backups. Absent without a schedule and a retention rule.
                    properties:
                      time: {type: string, format: date-time, description: When it finished.}
                      job: {type: string, description: Name of its Job.}
                      failed: {type: boolean, description: Whether it failed.}
                      message: {type: string, description: Cause of the failure.}
              conditions:
                type: array
                x-kubernetes-list-type: map
                x-kubernetes-list-map-keys: [type]
                description: >-
                  Ready, Available, Reconciling, Stalled, Resharding, ScaleDownBlocked, TopologyConverged, FormatUpToDate,
                  FunctionsReady, Paused, Restored, Secure and others.
                items:
                  type: object
                  required: [type, status, lastTransitionTime, reason, message]
                  properties:
                    type: {type: string, description: Name of the condition.}
                    status: {type: string, enum: ["True", "False", Unknown], description: Whether the condition holds.}
                    observedGeneration: {type: integer, format: int64, description: Generation of the spec that the condition describes.}
                    lastTransitionTime: {type: string, format: date-time, description: When the status last changed.}
                    reason: {type: string, description: 'Machine-readable cause, in CamelCase.'}
                    message: {type: string, description: 'What the operator is waiting for, or what to do.'}
---
# CollectionBackup. `kubectl explain colbackup.spec` shows the descriptions. spec.location is a copy of that of ShardedCollection.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: collectionbackups.sharding.etalon.dev
spec:
  group: sharding.etalon.dev
  scope: Namespaced
  names: {kind: CollectionBackup, listKind: CollectionBackupList, plural: collectionbackups, singular: collectionbackup, shortNames: [colbackup]}
  versions:
  - name: v1alpha1
    served: true
    storage: true
    subresources:
      status: {}
    additionalPrinterColumns:
    - {name: Collection, type: string, jsonPath: .spec.collection, description: The collection that is backed up}
    - {name: Phase, type: string, jsonPath: .status.phase, description: 'Pending, Running, Completed or Failed'}
    - {name: ID, type: string, jsonPath: .status.backupID, description: ID of the backup in its location}
    - {name: Bytes, type: integer, jsonPath: .status.storedBytes, description: Compressed size}
    - {name: Age, type: date, jsonPath: .metadata.creationTimestamp, description: Time since creation}
    - {name: Partial, type: boolean, jsonPath: .status.partial, description: Whether unavailable buckets were skipped}
    - {name: Message, type: string, priority: 1, jsonPath: .status.message, description: Why it waits or has failed}
    schema:
      openAPIV3Schema:
        type: object
        required: [spec]
        description: One backup of a ShardedCollection. The operator runs it once, in a Job.
        properties:
          apiVersion: {type: string}
          kind: {type: string}
          metadata: {type: object}
          spec:
            type: object
            required: [collection]
            description: The backup to take. Only deletionPolicy can be changed.
            x-kubernetes-validations:
            - rule: >-
                self.collection == oldSelf.collection && self.deadlineSeconds == oldSelf.deadlineSeconds && self.full == oldSelf.full &&
                self.allowPartial == oldSelf.allowPartial &&
                (has(self.verify) && self.verify) == (has(oldSelf.verify) && oldSelf.verify) &&
                string(self.maxBytesPerSecond) == string(oldSelf.maxBytesPerSecond) &&
                (has(self.location) ? has(oldSelf.location) && self.location == oldSelf.location : !has(oldSelf.location))
              message: 'only deletionPolicy can be changed: create another CollectionBackup'
            properties:
              collection: {type: string, maxLength: 40, pattern: '^[a-z]([-a-z0-9]*[a-z0-9])?$', description: Name of a ShardedCollection in the same namespace.}
              location:
                type: object
                required: [url]
                description: Where to keep the backup. If absent, the collection's spec.backup.location is used.
                x-kubernetes-validations:
                - rule: self.url.startsWith('s3://') != has(self.claimName)
                  fieldPath: .claimName
                  message: is required if url is a directory, and not allowed if it is in S3
                - rule: "!self.url.startsWith('s3://') || has(self.credentialsSecretRef) != (has(self.ambientCredentials) && self.ambientCredentials)"
                  fieldPath: .credentialsSecretRef
                  message: S3 needs either credentialsSecretRef or ambientCredentials, and not both
                - rule: "self.url.startsWith('s3://') || !has(self.provider)"
                  fieldPath: .provider
                  message: applies only to a url that starts with s3://
                - rule: "self.url.startsWith('s3://') || !has(self.endpoint) && !has(self.region) && !has(self.credentialsSecretRef) && !(has(self.ambientCredentials) && self.ambientCredentials)"
                  fieldPath: .url
                  message: must start with s3:// if endpoint, region or credentials are set
                properties:
                  url:
                    type: string
                    minLength: 1
                    maxLength: 1024
                    description: s3://BUCKET/PREFIX, or a directory inside the claim. Locally, a directory is relative to that of the manifest.
                    x-kubernetes-validations:
                    - rule: self.matches('^s3://[-._a-zA-Z0-9]+(/|$)') || !self.contains('://')
                      message: must be s3://BUCKET/PREFIX or a directory; the server's address belongs in endpoint
                    - rule: "!self.matches('(^|/)[.][.](/|$)|[[:cntrl:]]')"
                      message: must not contain ".." or control characters
                  claimName: {type: string, maxLength: 253, pattern: '^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$', description: PersistentVolumeClaim that holds the directory.}
                  endpoint:
                    type: string
                    maxLength: 1024
                    description: URL of an S3-compatible server. If absent, Amazon S3 is used.
                    x-kubernetes-validations:
                    - rule: self.matches('^https?://[-._a-zA-Z0-9\\[][-._:/a-zA-Z0-9\\[\\]]*$')
                      message: must be a URL such as https://s3.example.com:9000, without credentials or a query
                  region: {type: string, maxLength: 63, pattern: '^[-._a-zA-Z0-9]+$', description: 'Region of the bucket, such as eu-west-1.'}
                  credentialsSecretRef:
                    type: object
                    required: [name]
                    description: Secret with the keys AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, and optionally AWS_SESSION_TOKEN and ca.crt.
                    properties:
                      name: {type: string, maxLength: 253, pattern: '^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$', description: Name of a Secret in the same namespace.}
                  ambientCredentials: {type: boolean, description: 'Uses the cloud identity of the pod or its node, which may involve the metadata service.'}
                  provider: {type: string, maxLength: 63, pattern: '^[a-zA-Z0-9]+$', description: 'Kind of S3 store as rclone names it, such as GCS. If absent, it is AWS, or Other with an endpoint. Needs version 0.3.0.'}
                  encryptionKeySecretRef:
                    type: object
                    required: [name, key]
                    description: Key with which the location is encrypted. Its backups cannot be read without it. Needs version 0.3.0.
                    properties:
                      name: {type: string, maxLength: 253, pattern: '^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$', description: Name of a Secret in the same namespace.}
                      key: {type: string, maxLength: 253, pattern: '^[.]?[-_a-zA-Z0-9][-._a-zA-Z0-9]*$', description: Entry of the Secret that holds the encryption key.}
                  serviceAccountName: {type: string, maxLength: 253, pattern: '^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$', description: 'ServiceAccount of the Jobs, for ambient credentials. Only with this field may their pods get a token.'}
              deadlineSeconds: {type: integer, format: int64, minimum: 1, maximum: 2592000, default: 21600, description: The backup fails if it has not finished this long after the creation of the resource.}
              maxBytesPerSecond:
                x-kubernetes-int-or-string: true
                default: 100Mi
                maxLength: 32
                description: Limit on the rate at which a backup reads from all storages together. 0 means no limit and no yielding to clients.
                x-kubernetes-validations:
                - rule: >-
                    string(self) == '0' || string(self).matches('^([0-9]+|[0-9]+([.][0-9]+)?([kMGTPE]|[KMGTPE]i|[eE][0-9]{1,2}))$') &&
                    !quantity(string(self)).isLessThan(quantity('1Mi'))
                  message: must be a number of bytes of at least 1Mi, or 0 for no limit
              full: {type: boolean, default: false, description: 'Uploads every bucket, instead of sharing unchanged files with the previous backup.'}
              allowPartial: {type: boolean, default: false, description: 'Skips the buckets that stay unavailable, instead of failing. The collection needs version 0.3.0.'}
              verify: {type: boolean, description: Reads every file back before the backup completes. The collection needs version 0.3.0.}
              deletionPolicy:
                type: string
                enum: [Retain, Delete]
                default: Retain
                description: What happens to the backup when this resource is deleted. Delete adds a finalizer, so the deletion waits for the operator.
          status:
            type: object
            description: Observed state of the backup. Written by the operator.
            properties:
              phase: {type: string, description: 'Pending, Running, Completed or Failed. The last two are final.'}
              message: {type: string, description: 'What the backup or its deletion waits for, or why it has failed.'}
              startTime: {type: string, format: date-time, description: When its Job was first seen.}
              completionTime: {type: string, format: date-time, description: When it completed or failed.}
              backupID: {type: string, description: ID of the backup in its location.}
              partial: {type: boolean, description: 'True if the backup is partial, or may be because its result was lost. The message has the details.'}
              missingBuckets: {type: integer, format: int64, description: Number of buckets that a partial backup lacks.}
              records: {type: integer, format: int64, description: Number of records.}
              bytes: {type: integer, format: int64, description: Uncompressed size.}
              storedBytes: {type: integer, format: int64, description: 'Compressed size, including the files shared with earlier backups.'}
              uploadedBytes: {type: integer, format: int64, description: Compressed size of the files that this backup added.}
              durationMilliseconds: {type: integer, format: int64, description: Time that the successful attempt took.}
              verified: {type: boolean, description: True if every file was read back.}
              damagedFiles: {type: integer, format: int64, description: Damaged files that it found in earlier backups. It uses none of them.}
              collectionID: {type: string, description: ID of the collection in hexadecimal.}
              job: {type: string, description: Name of its Job.}
              request: {type: string, description: Token by which all attempts make one backup. Absent unless the tag of the Job's image is 0.3.0 or later.}
              lostJobs: {type: integer, format: int64, description: How often its Job was deleted before its result was known and was replaced.}
              recovered: {type: boolean, description: True if the status was missing and comes from the annotation etalon.dev/saved-status.}
              copied: {type: boolean, description: 'True if the resource is a copy of another. It describes the backup of that one, and never deletes it.'}
              originalBackupID: {type: string, description: 'In a copy, the backupID of the original. A copy has none of its own.'}
              location: {type: object, x-kubernetes-preserve-unknown-fields: true, description: The location that is used.}
              jobSettings: {type: object, x-kubernetes-preserve-unknown-fields: true, description: Image and pod settings for deleting the backup once the collection is gone.}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: "etalon-operator-collections-view"
  labels:
    app.kubernetes.io/name: etalon
    app.kubernetes.io/instance: etalon
    app.kubernetes.io/component: operator
    app.kubernetes.io/version: "0.4.0"
    rbac.authorization.k8s.io/aggregate-to-view: "true"
rules:
- apiGroups: [sharding.etalon.dev]
  resources: [shardedcollections, shardedcollections/status, shardedcollections/scale, collectionbackups, collectionbackups/status]
  verbs: [get, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: "etalon-operator-collections-edit"
  labels:
    app.kubernetes.io/name: etalon
    app.kubernetes.io/instance: etalon
    app.kubernetes.io/component: operator
    app.kubernetes.io/version: "0.4.0"
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
rules:
- apiGroups: [sharding.etalon.dev]
  resources: [shardedcollections, shardedcollections/scale, collectionbackups]
  verbs: [create, delete, deletecollection, patch, update]
---
# What collections are made of. The operator cannot list Secrets or run commands in pods.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: "etalon-operator"
  labels:
    app.kubernetes.io/name: etalon
    app.kubernetes.io/instance: etalon
    app.kubernetes.io/component: operator
    app.kubernetes.io/version: "0.4.0"
rules:
- apiGroups: [sharding.etalon.dev]
  resources: [shardedcollections, collectionbackups]
  verbs: [get, list, watch, patch]  # patch sets and removes the finalizer
- apiGroups: [sharding.etalon.dev]
  resources: [shardedcollections/status, collectionbackups/status]
  verbs: [patch]
# Where the API server asks for it, before an object may name a collection as its owner.
- apiGroups: [sharding.etalon.dev]
  resources: [shardedcollections/finalizers]
  verbs: [update]
- apiGroups: [apps]
  resources: [statefulsets]
  verbs: [get, list, watch, create, patch, delete]
- apiGroups: [apps]
  resources: [deployments]
  verbs: [get, list, watch, create, patch, delete]
- apiGroups: [apps]
  resources: [replicasets]
  verbs: [get]
- apiGroups: [batch]
  resources: [jobs]
  verbs: [get, list, watch, create, delete]  # only for backups and restores
- apiGroups: [batch]
  resources: [cronjobs]
  verbs: [get, list, watch, create, patch, delete]
- apiGroups: [""]
  resources: [configmaps]
  verbs: [get, list, watch, create, patch, delete]
- apiGroups: [""]
  resources: [secrets]
  verbs: [get, create, patch, delete]  # only for collections with spec.security
- apiGroups: [""]
  resources: [pods]
  verbs: [patch]  # an annotation makes the kubelet deliver a changed Secret at once
- apiGroups: [""]
  resources: [services, serviceaccounts]
  verbs: [get, list, watch, create, patch, delete]  # OpenShift demands delete for restoring an owner reference
- apiGroups: [""]
  resources: [persistentvolumeclaims]
  verbs: [get, list, watch, create, patch, delete]
- apiGroups: [""]
  resources: [pods]
  verbs: [get, list, watch, delete]
- apiGroups: [policy]
  resources: [poddisruptionbudgets]
  verbs: [get, list, watch, create, patch, delete]
- apiGroups: [events.k8s.io]
  resources: [events]
  verbs: [list, create]
- apiGroups: [""]
  resources: [nodes]
  verbs: [list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: "etalon-operator"
  labels:
    app.kubernetes.io/name: etalon
    app.kubernetes.io/instance: etalon
    app.kubernetes.io/component: operator
    app.kubernetes.io/version: "0.4.0"
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: "etalon-operator"}
subjects: [{kind: ServiceAccount, name: etalon-operator, namespace: etalon-system}]
---
# Which of the operators works.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: etalon-operator-lease
  namespace: etalon-system
  labels:
    app.kubernetes.io/name: etalon
    app.kubernetes.io/instance: etalon
    app.kubernetes.io/component: operator
    app.kubernetes.io/version: "0.4.0"
rules:
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  verbs: [create]
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  resourceNames: [etalon-operator]
  verbs: [get, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: etalon-operator-lease
  namespace: etalon-system
  labels:
    app.kubernetes.io/name: etalon
    app.kubernetes.io/instance: etalon
    app.kubernetes.io/component: operator
    app.kubernetes.io/version: "0.4.0"
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: etalon-operator-lease}
subjects: [{kind: ServiceAccount, name: etalon-operator, namespace: etalon-system}]
---
apiVersion: v1
kind: Service
metadata:
  name: etalon-operator
  namespace: etalon-system
  labels:
    app.kubernetes.io/name: etalon
    app.kubernetes.io/instance: etalon
    app.kubernetes.io/component: operator
    app.kubernetes.io/version: "0.4.0"
spec:
  clusterIP: None  # only the leader knows the collections: who asks by name has to find each operator
  publishNotReadyAddresses: true  # an operator that is not ready must still be scraped
  selector:
    app.kubernetes.io/name: etalon
    app.kubernetes.io/instance: etalon
    app.kubernetes.io/component: operator
  ports:
  - {name: metrics, port: 9402, targetPort: metrics}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: etalon-operator
  namespace: etalon-system
  labels:
    app.kubernetes.io/name: etalon
    app.kubernetes.io/instance: etalon
    app.kubernetes.io/component: operator
    app.kubernetes.io/version: "0.4.0"
spec:
  replicas: 2
  revisionHistoryLimit: 2
  selector:
    matchLabels:
      app.kubernetes.io/name: etalon
      app.kubernetes.io/instance: etalon
      app.kubernetes.io/component: operator
  template:
    metadata:
      labels:
        app.kubernetes.io/name: etalon
        app.kubernetes.io/instance: etalon
        app.kubernetes.io/component: operator
    spec:
      serviceAccountName: etalon-operator
      automountServiceAccountToken: true
      enableServiceLinks: false
      terminationGracePeriodSeconds: 30
      securityContext:
        runAsNonRoot: true
        runAsGroup: 65532
        runAsUser: 65532
        seccompProfile: {type: RuntimeDefault}
      containers:
      - name: operator
        image: etalon/etalon-operator:0.4.0
        imagePullPolicy: IfNotPresent
        args:
        - --platform=kubernetes
        - --metrics-listen=0.0.0.0:9402
        - --image-prefix=etalon/
        - --cluster-domain=cluster.local
        - --log-level=info
        ports:
        - {name: metrics, containerPort: 9402}
        readinessProbe:
          httpGet: {path: /readyz, port: metrics}
          periodSeconds: 5
          timeoutSeconds: 5
        livenessProbe:
          httpGet: {path: /healthz, port: metrics}
          periodSeconds: 10
          timeoutSeconds: 5
          failureThreshold: 6
        resources:
          limits:
            cpu: "1"
            memory: 256Mi
          requests:
            cpu: 50m
            memory: 64Mi
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities: {drop: [ALL]}
        terminationMessagePolicy: FallbackToLogsOnError
      topologySpreadConstraints:
      - maxSkew: 1
        topologyKey: kubernetes.io/hostname
        whenUnsatisfiable: ScheduleAnyway
        labelSelector:
          matchLabels:
            app.kubernetes.io/name: etalon
            app.kubernetes.io/instance: etalon
            app.kubernetes.io/component: operator
