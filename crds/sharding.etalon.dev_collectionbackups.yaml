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
