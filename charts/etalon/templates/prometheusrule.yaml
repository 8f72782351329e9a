{{- if .Values.monitoring.rules }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "etalon.name" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "etalon.labels" . | nindent 4 }}
    {{- with .Values.monitoring.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  {{- $rules := include "etalon.scopeQueries" (list . (.Files.Get "rules.yaml")) }}
  {{- $rules = replace " 93600" (printf " %d" (int64 (dig "backupMaxAgeSeconds" 93600 .Values.monitoring))) $rules }}
  {{- with .Values.watchNamespace }}
  {{- /* Alerts about the operator itself have no other label that tells releases apart. */}}
  {{- $rules = replace "labels: {severity:" (printf "labels: {watch_namespace: %q, severity:" .) $rules }}
  {{- end }}
  {{- $rules | replace "runbook_url: " (printf "runbook_url: %s" .Values.monitoring.runbookPrefix) | nindent 2 }}
{{- end }}
