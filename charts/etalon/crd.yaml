# ShardedCollection. Needs Kubernetes 1.30 or newer (rules that tell a creation from a change).
# `kubectl explain shcol.spec` shows the descriptions. Ranges and defaults are those of operator/manifest, which reads the
# same spec without an API server.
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
    - {name: Ready, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].status', description: All is as the spec says}
    - {name: Shards, type: string, jsonPath: .status.servingShards, description: Shards that serve / shards that are wanted}
    - {name: Routers, type: integer, jsonPath: .status.routers.readyReplicas, description: Routers that are ready}
    - {name: Buckets, type: integer, jsonPath: .status.routingModulus, description: Buckets of the whole collection}
    - {name: Disbalance, type: string, jsonPath: .status.disbalance, description: Of the shard that is farthest from its etalon}
    - {name: Step, type: string, jsonPath: .status.resharding.step, description: What the resharding under way does}
    - {name: Format, type: integer, priority: 1, jsonPath: .status.format, description: Data format in force}
    - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
    schema:
      openAPIV3Schema:
        type: object
        required: [spec]
        description: >-
          A collection of records that is spread over shards. The operator brings up shards and routers, and moves buckets
          between shards whenever the number of shards, their weights or their locks change. It never writes the spec.
          The annotation etalon.dev/adopt, set to the ID of a collection (1 to 16 hex digits), lets this one take over volumes
          that belong to that collection; without it volumes of another collection are left alone.
        x-kubernetes-validations:
        - rule: self.metadata.name.size() <= 40
          messageExpression: "'the name must be at most 40 characters, it has %d: names of pods and labels are made from it; choose a shorter one'.format([self.metadata.name.size()])"
          message: 'the name must be at most 40 characters: names of pods and labels are made from it; choose a shorter one'
        - rule: self.metadata.name.size() > 40 || self.metadata.name.matches('^[a-z]([-a-z0-9]*[a-z0-9])?$')
          message: 'the name must be small letters, digits and "-", begin with a letter and not end with "-": Services are named after it'
        # Where the cluster cannot enlarge volumes, a size that was raised can be taken back: to what they have.
        - rule: >-
            !isQuantity(string(self.spec.storage.dataVolumeClaim.resources.requests.storage)) ||
            !isQuantity(string(oldSelf.spec.storage.dataVolumeClaim.resources.requests.storage)) ||
            quantity(string(self.spec.storage.dataVolumeClaim.resources.requests.storage)).compareTo(quantity(string(oldSelf.spec.storage.dataVolumeClaim.resources.requests.storage))) >= 0 ||
            has(self.status) && has(self.status.volumeSize) && isQuantity(self.status.volumeSize) &&
            quantity(string(self.spec.storage.dataVolumeClaim.resources.requests.storage)).compareTo(quantity(self.status.volumeSize)) >= 0
          fieldPath: .spec.storage.dataVolumeClaim.resources.requests.storage
          messageExpression: >-
            'volumes only grow: set it to ' + (has(self.status) && has(self.status.volumeSize) && isQuantity(self.status.volumeSize) &&
            quantity(self.status.volumeSize).isLessThan(quantity(string(oldSelf.spec.storage.dataVolumeClaim.resources.requests.storage))) ?
            self.status.volumeSize : string(oldSelf.spec.storage.dataVolumeClaim.resources.requests.storage)) + ' or more'
          message: 'volumes only grow: set it to what they have, or more'
        properties:
          apiVersion: {type: string}
          kind: {type: string}
          metadata: {type: object}
          spec:
            type: object
            required: [version, shardNum, shardBy]
            description: What the collection is to be.
            x-kubernetes-validations:
            - rule: oldSelf.hasValue() || self.bucketCount < 1 || self.shardNum <= self.bucketCount
              optionalOldSelf: true
              fieldPath: .shardNum
              messageExpression: "'must be at most bucketCount (%d) when the collection is made: lower shardNum or raise bucketCount, which cannot be changed later'.format([self.bucketCount])"
              message: 'must be at most bucketCount when the collection is made: lower shardNum or raise bucketCount, which cannot be changed later'
            # The sum of two lists with keys holds each key once: it is longer if the old list had a name that the new one lacks.
            - rule: '!has(oldSelf.spaces) || (has(self.spaces) ? size(self.spaces + oldSelf.spaces) == size(self.spaces) : size(oldSelf.spaces) == 0)'
              fieldPath: .spaces
              message: 'spaces are only ever added, since they hold records: put back the one that is missing'
            properties:
              version:
                type: string
                maxLength: 63
                description: The version of Etalon that runs, such as 0.2.0. It is the tag of the images; an upgrade of the operator alone restarts nothing.
                x-kubernetes-validations:
                - rule: self.matches('^[a-zA-Z0-9]([a-zA-Z0-9._-]*[a-zA-Z0-9])?$')
                  message: 'must be a version of Etalon, such as 0.2.0: it is the tag of the images'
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
                  How many shards the collection has, 1 to 1024. Change it at any time, also by kubectl scale: shards are
                  made and filled, or emptied and taken away.
                x-kubernetes-validations:
                - rule: self >= 1 && self <= 1024
                  message: 'must be 1 to 1024: to stop the collection for a while set spec.paused, to remove it delete it'
              bucketCount:
                type: integer
                format: int32
                default: 3000
                description: >-
                  Into how many buckets keys are hashed, 1 to 1048576; at least shardNum. Fixed at creation. About 100 to
                  1000 for each shard that there will ever be is good.
                x-kubernetes-validations:
                - rule: self >= 1 && self <= 1048576
                  message: must be 1 to 1048576; 100 to 1000 for each shard that there will ever be is good
                - rule: self == oldSelf
                  messageExpression: "'is fixed at creation: set it back to %d'.format([oldSelf])"
                  message: 'is fixed at creation: set it back'
              shardBy:
                type: object
                required: [field, type, hash]
                description: >-
                  How routers hash a sharding key to find its bucket. The field name is informational: the caller of a
                  router passes the key. Fixed at creation.
                x-kubernetes-validations:
                - rule: self == oldSelf
                  message: 'is fixed at creation, since it decides where every record lives: set it back, or make another collection and copy the records'
                - rule: self.type != 'Int64' || self.hash != 'VshardCrc32c'
                  fieldPath: .hash
                  message: 'VshardCrc32c hashes String keys only: choose Murmur3 or Crc32 for Int64'
                properties:
                  field:
                    type: string
                    maxLength: 255
                    description: The field whose hash decides where a record lives.
                    x-kubernetes-validations:
                    - rule: self.matches('^[^()\\s]+$')
                      message: 'must name one field, without parentheses and blanks: a key of several fields is passed as one string'
                  type: {type: string, enum: [Int64, String], description: The type of the field.}
                  hash: {type: string, enum: [Murmur3, Crc32, VshardCrc32c], description: 'The hash function. Int64: Murmur3 or Crc32; String: all three.'}
              replicasPerShard:
                type: integer
                format: int32
                default: 3
                description: 'How many copies of its records a shard keeps: 1, 3 or 5. Each write waits for a majority of them.'
                x-kubernetes-validations:
                - rule: self in [1, 3, 5]
                  message: 'must be 1, 3 or 5: an even number adds cost, not safety'
              spaces:
                type: array
                maxItems: 1000
                x-kubernetes-list-type: map
                x-kubernetes-list-map-keys: [name]
                description: Named tables. Records of one sharding key share a bucket, whatever their space. Spaces are only ever added.
                items:
                  type: object
                  required: [name]
                  properties:
                    name: {type: string, minLength: 1, maxLength: 63, description: Name of the space.}
              shards:
                type: array
                maxItems: 1024
                x-kubernetes-list-type: map
                x-kubernetes-list-map-keys: [name]
                description: Shards that differ from the others. A shard that is not listed takes the defaults.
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
                        message: 'there is no such shard: they are named shard-0, shard-1, ...; see status.shards'
                    weight:
                      type: integer
                      format: int32
                      default: 100
                      description: The part of all buckets that the shard takes, compared with the weights of the others. 0 to 1000000; 0 empties it.
                      x-kubernetes-validations:
                      - rule: self >= 0 && self <= 1000000
                        message: 'must be 0 to 1000000: 0 empties the shard, 100 is what the others have'
                    policy:
                      type: string
                      enum: [Balanced, Locked, Draining]
                      default: Balanced
                      description: >-
                        Balanced: takes its part. Locked: neither sends nor receives buckets. Draining: is emptied, and is the
                        first to go when shardNum is lowered.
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
                    description: 'Automatic: one shard runs the rebalancer. Manual: the shard named here does. Disabled: nothing is moved, also when shardNum changes.'
                  shard: {type: string, maxLength: 63, description: 'Manual: the shard whose leader runs the rebalancer.'}
                  maxFreezeMilliseconds: {type: integer, format: int32, minimum: 1, maximum: 10000, default: 5, description: A moving bucket is frozen once its remaining changes can be sent in this time. The write pause itself is longer.}
                  disbalanceThresholdPercent: {type: number, minimum: 0, maximum: 100, default: 1, description: How far from its etalon a shard may be before buckets move.}
                  maxSendingPerShard: {type: integer, format: int32, minimum: 1, maximum: 1000000, default: 4, description: Buckets that a shard sends at a time.}
                  maxReceivingPerShard: {type: integer, format: int32, minimum: 1, maximum: 1000000, default: 16, description: Buckets that a shard receives at a time.}
                  maxTransferBytesPerSecond:
                    x-kubernetes-int-or-string: true
                    default: 200Mi
                    maxLength: 32
                    description: What a shard sends at most in a second, such as 200Mi. 0 is no limit.
                    x-kubernetes-validations:
                    - rule: "type(self) == int ? self >= 0 : self.matches('^([0-9]+|[0-9]+([.][0-9]+)?([kMGTPE]|[KMGTPE]i|[eE][0-9]{1,2}))$')"
                      message: must be a number of bytes such as 200Mi; 0 is no limit
              resharding:
                type: object
                default: {}
                description: How shards get their part when shardNum changes.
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
                    description: 'Drain: shards are emptied and then removed. Forbid: no shard goes; the condition ScaleDownBlocked says so.'
              paused: {type: boolean, default: false, description: 'Everything is observed, and the operator changes nothing. What Kubernetes does by itself goes on: pods that end are started again.'}
              storage:
                type: object
                default: {}
                description: The pods that keep the records.
                properties:
                  image: &image
                    type: string
                    maxLength: 512
                    description: Takes the place of the image that spec.version stands for. Name it with its digest.
                  dataVolumeClaim:
                    type: object
                    default: {}
                    description: The volume of each replica.
                    properties:
                      storageClassName: {type: string, maxLength: 253, description: The StorageClass; without it the cluster's default.}
                      accessModes:
                        type: array
                        maxItems: 4
                        x-kubernetes-list-type: atomic
                        default: [ReadWriteOnce]
                        description: ReadWriteOnce or ReadWriteOncePod.
                        items: {type: string}
                      resources:
                        type: object
                        default: {}
                        properties:
                          requests:
                            type: object
                            default: {}
                            properties:
                              storage:
                                x-kubernetes-int-or-string: true
                                default: 10Gi
                                maxLength: 32
                                description: The size of the volume. It may grow, if the StorageClass lets it; if not, set it back to status.volumeSize.
                                x-kubernetes-validations:
                                - rule: isQuantity(string(self)) && quantity(string(self)).isGreaterThan(quantity('0'))
                                  message: must be a size such as 10Gi
                  volumeRetention:
                    type: object
                    default: {}
                    description: What becomes of volumes that are no longer used. Retain keeps them and their records.
                    properties:
                      whenScaled: {type: string, enum: [Retain, Delete], default: Retain, description: When a shard or a replica goes.}
                      whenDeleted: {type: string, enum: [Retain, Delete], default: Retain, description: When the collection is deleted.}
                  resources: &resources
                    type: object
                    description: CPU and memory of the container, as in a Pod.
                    properties:
                      requests: &quantities
                        type: object
                        maxProperties: 16
                        additionalProperties:
                          x-kubernetes-int-or-string: true
                          pattern: '^[0-9]+([.][0-9]+)?(m|k|[MGTPE]|[KMGTPE]i|[eE][0-9]+)?$'
                      limits: *quantities
                  pod: &pod
                    type: object
                    description: What is added to the pods. Fields mean what they mean in a Pod.
                    properties:
                      labels: &strings
                        type: object
                        maxProperties: 64
                        additionalProperties: {type: string}
                      annotations: *strings
                      nodeSelector: *strings
                      tolerations:
                        type: array
                        maxItems: 64
                        x-kubernetes-list-type: atomic
                        items:
                          type: object
                          properties:
                            key: {type: string}
                            operator: {type: string, enum: [Exists, Equal]}
                            value: {type: string}
                            effect: {type: string, enum: [NoSchedule, PreferNoSchedule, NoExecute]}
                            tolerationSeconds: {type: integer, format: int64}
                      affinity:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                        description: Added to the rules that keep the replicas of a shard on different nodes.
                      priorityClassName: {type: string, maxLength: 253}
                      imagePullSecrets:
                        type: array
                        maxItems: 16
                        x-kubernetes-list-type: map
                        x-kubernetes-list-map-keys: [name]
                        items:
                          type: object
                          required: [name]
                          properties:
                            name: {type: string, maxLength: 253}
                      serviceAccountName: {type: string, maxLength: 253}
                      env:
                        type: array
                        maxItems: 128
                        x-kubernetes-list-type: map
                        x-kubernetes-list-map-keys: [name]
                        items:
                          type: object
                          required: [name]
                          properties:
                            name: {type: string, minLength: 1}
                            value: {type: string}
                            valueFrom: {type: object, x-kubernetes-preserve-unknown-fields: true}
              router:
                type: object
                default: {}
                description: The pods that applications talk to.
                properties:
                  replicas: {type: integer, format: int32, minimum: 0, maximum: 1024, default: 2, description: How many routers run.}
                  image: *image
                  resources: *resources
                  pod: *pod
                  configUpdate:
                    type: string
                    enum: [Rolling, Live]
                    default: Rolling
                    description: 'How routers get a new topology. Rolling: new pods, one after another. Live: the pods that run take it.'
                  service:
                    type: object
                    default: {}
                    description: The Service in front of the routers; it bears the collection's name.
                    properties:
                      type: {type: string, enum: [ClusterIP, NodePort, LoadBalancer], default: ClusterIP}
                      annotations: *strings
              sidecar:
                type: object
                default: {}
                description: The container beside each storage that tells Prometheus about it.
                properties:
                  image: *image
                  resources: *resources
              zones:
                type: object
                default: {}
                description: Where replicas are, and who is near to whom.
                properties:
                  topologyKey: {type: string, minLength: 1, maxLength: 317, default: topology.kubernetes.io/zone, description: The label of nodes that names their zone.}
                  leader: {type: string, maxLength: 63, description: The zone where leaders should be.}
                  distances:
                    type: array
                    maxItems: 1024
                    x-kubernetes-list-type: map
                    x-kubernetes-list-map-keys: [from, to]
                    description: 'Reads go to the nearest replica: the smaller the distance, the sooner a replica there is read.'
                    items:
                      type: object
                      required: [from, to, distance]
                      properties:
                        from: {type: string, minLength: 1, maxLength: 63, description: Zone of the router.}
                        to: {type: string, minLength: 1, maxLength: 63, description: Zone of the replica.}
                        distance: {type: integer, format: int32, minimum: 0, maximum: 1000000}
              functionsConfigMapRef:
                type: object
                required: [name]
                description: Accepted and ignored. Stored functions are not implemented.
                properties:
                  name: {type: string, minLength: 1, maxLength: 253}
          status:
            type: object
            description: What was last seen. Written by the operator.
            properties:
              observedGeneration: {type: integer, format: int64, description: The generation of the spec that this status is about.}
              collectionID: {type: string, description: 'Made once, written on every volume. Hex digits.'}
              version: {type: string, description: The oldest version of Etalon that runs.}
              format: {type: integer, format: int32, description: The data format in force on every shard.}
              supportedFormat: {type: integer, format: int32, description: The highest data format that all running storages and routers support.}
              volumeSize: {type: string, maxLength: 32, description: 'What the largest volume has, or was asked to grow to.'}
              shardNum: {type: integer, format: int32, description: 'Shards that are there to stay: Normal or Creating.'}
              readyShards: {type: integer, format: int32, description: Shards that serve reads and writes.}
              servingShards: {type: string, description: 'Shards that serve / shards that are wanted, for people: 3/3.'}
              disbalance: {type: string, description: 'Of the shard that is farthest from its etalon, for people: 0.4%, or inf while a shard that should be empty has buckets.'}
              routingModulus: {type: integer, format: int64, description: Buckets of the whole collection. Splits double it.}
              topologyVersion: {type: integer, format: int64, description: The newest topology.}
              selector: {type: string, description: 'Finds one pod of each shard, so that a HorizontalPodAutoscaler counts shards.'}
              shards:
                type: array
                x-kubernetes-list-type: map
                x-kubernetes-list-map-keys: [name]
                items:
                  type: object
                  required: [name]
                  properties:
                    name: {type: string}
                    uid: {type: string, description: Never used again. Hex digits.}
                    state: {type: string, description: 'Creating, Normal, Locked, Draining, Retired or Removed.'}
                    leader: {type: string, description: The pod that takes writes.}
                    term: {type: integer, format: int64}
                    readyReplicas: {type: integer, format: int32}
                    buckets: {type: integer, format: int64}
                    etalon: {type: number, description: Buckets that the shard should have.}
                    disbalancePercent: {type: number, description: 'How far the shard is from its etalon. Absent while unknown, and while the etalon is 0 and buckets remain.'}
                    sending: {type: integer, format: int64}
                    receiving: {type: integer, format: int64}
                    garbage: {type: integer, format: int64}
                    bytes: {type: integer, format: int64}
              routers:
                type: object
                properties:
                  replicas: {type: integer, format: int32}
                  readyReplicas: {type: integer, format: int32}
                  topologyVersion: {type: integer, format: int64, description: The oldest topology that a ready router has.}
              resharding:
                type: object
                description: The way to the wanted number of shards.
                properties:
                  planID: {type: string, description: 'Another one whenever what is to be reached, or who moves the buckets, changes.'}
                  step: {type: string}
                  planned: {type: integer, format: int64, description: Buckets to move.}
                  moved: {type: integer, format: int64}
                  failed: {type: integer, format: int64}
                  remaining: {type: integer, format: int64}
                  bytesMoved: {type: integer, format: int64}
                  startTime: {type: string, format: date-time}
                  lastProgressTime: {type: string, format: date-time}
                  message: {type: string, description: 'What is waited for, and what comes next.'}
              conditions:
                type: array
                x-kubernetes-list-type: map
                x-kubernetes-list-map-keys: [type]
                description: Ready, Available, Reconciling, Stalled, Resharding, ScaleDownBlocked, TopologyConverged, FormatUpToDate, Paused and others. The message says what is waited for or what to do.
                items:
                  type: object
                  required: [type, status, lastTransitionTime, reason, message]
                  properties:
                    type: {type: string}
                    status: {type: string, enum: ["True", "False", Unknown]}
                    observedGeneration: {type: integer, format: int64}
                    lastTransitionTime: {type: string, format: date-time}
                    reason: {type: string}
                    message: {type: string}
