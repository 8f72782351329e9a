{{- if .Values.rbac.create }}
{{- $subjects := printf "subjects: [{kind: ServiceAccount, name: %s, namespace: %s}]" (include "etalon.serviceAccount" .) .Release.Namespace }}
{{- $name := include "etalon.name" . }}
{{- $clusterWide := include "etalon.clusterWideName" . }}
{{- $own := not .Values.watchNamespace }}
# What collections are made of. The operator cannot list Secrets or run commands in pods.
apiVersion: rbac.authorization.k8s.io/v1
{{- if $own }}
kind: ClusterRole
metadata:
  name: {{ $clusterWide | quote }}
{{- else }}
kind: Role
metadata:
  name: {{ $name }}
  namespace: {{ .Values.watchNamespace }}
{{- end }}
  labels: {{- include "etalon.labels" . | nindent 4 }}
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
{{- if dig "secrets" true .Values.rbac }}
- apiGroups: [""]
  resources: [secrets]
  verbs: [get, create, patch, delete]  # only for collections with spec.security
- apiGroups: [""]
  resources: [pods]
  verbs: [patch]  # an annotation makes the kubelet deliver a changed Secret at once
{{- end }}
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
{{- if $own }}
- apiGroups: [""]
  resources: [nodes]
  verbs: [list, watch]
{{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $own | ternary "ClusterRoleBinding" "RoleBinding" }}
metadata:
  name: {{ $own | ternary $clusterWide $name | quote }}
  {{- if not $own }}
  namespace: {{ .Values.watchNamespace }}
  {{- end }}
  labels: {{- include "etalon.labels" . | nindent 4 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: {{ $own | ternary "ClusterRole" "Role" }}, name: {{ $own | ternary $clusterWide $name | quote }}}
{{ $subjects }}
{{- if not $own }}
---
# Nodes belong to no namespace; their labels tell the zones.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $clusterWide | quote }}
  labels: {{- include "etalon.labels" . | nindent 4 }}
rules:
- apiGroups: [""]
  resources: [nodes]
  verbs: [list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ $clusterWide | quote }}
  labels: {{- include "etalon.labels" . | nindent 4 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{ $clusterWide | quote }}}
{{ $subjects }}
{{- end }}
---
# Which of the operators works.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}-lease
  namespace: {{ .Release.Namespace }}
  labels: {{- include "etalon.labels" . | nindent 4 }}
rules:
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  verbs: [create]
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  {{- /* Version 0.1 uses the first name even when it watches one namespace. */}}
  resourceNames: [etalon-operator{{ with .Values.watchNamespace }}, etalon-operator-{{ . }}{{ end }}]
  verbs: [get, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}-lease
  namespace: {{ .Release.Namespace }}
  labels: {{- include "etalon.labels" . | nindent 4 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}-lease}
{{ $subjects }}
{{- end }}
