{{- if .Values.rbac.aggregate }}
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ printf "%s-collections-view" (include "etalon.clusterWideName" .) | quote }}
  labels:
    {{- include "etalon.labels" . | nindent 4 }}
    rbac.authorization.k8s.io/aggregate-to-view: "true"
rules:
- apiGroups: [sharding.etalon.dev]
  resources: [shardedcollections, shardedcollections/status, shardedcollections/scale, collectionbackups, collectionbackups/status]
  verbs: [get, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ printf "%s-collections-edit" (include "etalon.clusterWideName" .) | quote }}
  labels:
    {{- include "etalon.labels" . | nindent 4 }}
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
rules:
- apiGroups: [sharding.etalon.dev]
  resources: [shardedcollections, shardedcollections/scale, collectionbackups]
  verbs: [create, delete, deletecollection, patch, update]
{{- end }}
