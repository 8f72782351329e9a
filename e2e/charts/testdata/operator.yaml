# Everything that the operator's chart can be told.
imagePrefix: registry.example/etalon/
image: {digest: "sha256:0000000000000000000000000000000000000000000000000000000000000000", pullPolicy: Always}
imagePullSecrets: [{name: registry}]
replicas: 3
clusterDomain: cluster.example
logLevel: debug
serviceAccount: {name: robot, annotations: {example.com/role: operator}}
resources: {requests: {cpu: 1}, limits: {memory: 1Gi}}
podLabels: {team: shop}
podAnnotations: {example.com/note: "yes"}
priorityClassName: system-cluster-critical
nodeSelector: {disk: ssd}
tolerations: [{key: disk, operator: Exists}]
affinity: {nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [{matchExpressions: [{key: disk, operator: Exists}]}]}}}
podSecurityContext: {runAsUser: 1000680000, runAsGroup: 0, fsGroup: 1000680001, supplementalGroups: [7]}
topologySpreadConstraints:
- {maxSkew: 1, topologyKey: topology.kubernetes.io/zone, whenUnsatisfiable: DoNotSchedule}
- {maxSkew: 2, topologyKey: rack, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {team: shop}}}
extraVolumes: [{name: scratch, emptyDir: {}}]
extraVolumeMounts: [{name: scratch, mountPath: /tmp}]
monitoring:
  labels: {release: prometheus}
  podMonitors: true
  interval: 30s
  rules: true
  runbookPrefix: https://git.example/etalon/blob/main/
  dashboards: true
  dashboardLabels: {grafana_dashboard: "1", team: shop}
