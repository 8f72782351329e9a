apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication:
  anonymous: {enabled: false}
  webhook: {enabled: false}
  x509: {clientCAFile: "${dir}/ca.crt"}
authorization: {mode: AlwaysAllow}
cgroupDriver: cgroupfs
cgroupRoot: /${node}
clusterDNS: ["${host}"]
clusterDomain: cluster.local
containerRuntimeEndpoint: unix://${home}/containerd.sock
# The nodes share the disk of this machine. A percentage of a large one would refuse pods while there is enough space.
evictionHard: {memory.available: 100Mi, nodefs.available: 100Mi, imagefs.available: 100Mi}
failCgroupV1: false
failSwapOn: false
imageGCHighThresholdPercent: 100
# A node that is cut off is noticed after 8 s.
nodeLeaseDurationSeconds: 8
podLogsDir: ${home}/logs
volumePluginDir: ${home}/plugins
