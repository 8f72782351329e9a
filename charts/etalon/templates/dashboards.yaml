{{- if .Values.monitoring.dashboards }}
{{- range $path, $_ := .Files.Glob "dashboards/*.json" }}
{{- $file := printf "etalon-%s" (base $path) }}
{{- $dashboard := include "etalon.scopeQueries" (list $ ($.Files.Get $path)) }}
{{- with $.Values.watchNamespace }}
{{- /* Grafana identifies a dashboard by its UID, of at most 40 characters, and its sidecar by the file name. */}}
{{- $file = printf "%s.%s" . $file }}
{{- $dashboard = regexReplaceAll `(?m)^( "uid": "[^"]+)` $dashboard (printf "${1}-%s" (sha256sum . | trunc 12)) }}
{{- $dashboard = regexReplaceAll `(?m)^( "title": "[^"]+)` $dashboard (printf "${1} (%s)" .) }}
{{- end }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "etalon.name" $ }}-dashboard-{{ base $path | trimSuffix ".json" }}
  namespace: {{ $.Release.Namespace }}
  labels:
    {{- include "etalon.labels" $ | nindent 4 }}
    {{- with $.Values.monitoring.dashboardLabels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
data:
  {{ $file }}: |
    {{- $dashboard | nindent 4 }}
{{- end }}
{{- end }}
