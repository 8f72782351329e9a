# Every change that somebody asked for, with its body, so that tests can say who wrote what and when.
apiVersion: audit.k8s.io/v1
kind: Policy
omitStages: [RequestReceived]
rules:
- {level: Metadata, verbs: [get], resources: [{group: "", resources: [secrets]}]}
- {level: None, verbs: [get, list, watch]}
- level: Metadata
  resources:
  - {group: "", resources: [secrets, serviceaccounts/token]}
  - {group: coordination.k8s.io}
  - {group: authentication.k8s.io}
  - {group: authorization.k8s.io}
- level: Request
