{{- if .Values.monitoring.podMonitors }}
{{- range $component := list "storage" "router" "operator" }}
{{- with $ }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ include "etalon.name" . }}{{ if ne $component "operator" }}-{{ $component }}s{{ end }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "etalon.labels" . | nindent 4 }}
    {{- with .Values.monitoring.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  selector:
    {{- if eq $component "operator" }}
    matchLabels: {{- include "etalon.selector" . | nindent 6 }}
    {{- else }}
    matchLabels: {app.kubernetes.io/name: etalon, app.kubernetes.io/component: {{ $component }}}
    {{- end }}
  podMetricsEndpoints:
  - port: metrics
    interval: {{ .Values.monitoring.interval }}
  {{- if eq $component "operator" }}
    # It tells of collections in other namespaces.
    honorLabels: true
  {{- else if .Values.watchNamespace }}
  namespaceSelector: {matchNames: [{{ .Values.watchNamespace }}]}
  {{- else }}
  namespaceSelector: {any: true}
  {{- end }}
{{- end }}
{{- end }}
{{- end }}
