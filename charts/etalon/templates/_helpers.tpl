{{- define "etalon.name" -}}
{{- $release := trimSuffix "-operator" .Release.Name -}}
{{- if not (contains "etalon" $release) }}{{ $release = printf "%s-etalon" $release }}{{ end -}}
{{- printf "%s-operator" (trunc 54 $release | trimSuffix "-") -}}
{{- end }}

{{/* Of what belongs to no namespace: releases that watch one namespace each must not share it. */}}
{{- define "etalon.clusterWideName" -}}
{{- if .Values.watchNamespace }}{{ .Release.Namespace }}:{{ end }}{{ include "etalon.name" . -}}
{{- end }}

{{- define "etalon.selector" -}}
app.kubernetes.io/name: etalon
app.kubernetes.io/instance: {{ .Release.Name }}
app.kubernetes.io/component: operator
{{- end }}

{{- define "etalon.labels" -}}
{{ include "etalon.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ .Chart.Name }}-{{ .Chart.Version }}
{{- end }}

{{- define "etalon.serviceAccount" -}}
{{- if .Values.serviceAccount.create }}{{ .Values.serviceAccount.name | default (include "etalon.name" .) }}
{{- else }}{{ .Values.serviceAccount.name | default "default" }}{{ end -}}
{{- end }}

{{- define "etalon.image" -}}
{{- $repository := .Values.image.repository | default (printf "%setalon-operator" .Values.imagePrefix) -}}
{{- if .Values.image.digest }}{{ $repository }}@{{ .Values.image.digest }}
{{- else }}{{ $repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}{{ end -}}
{{- end }}

{{/* Version 0.1 has no /readyz. */}}
{{- define "etalon.readinessPath" -}}
{{ regexMatch `^v?0\.1\.[0-9]` (.Values.image.tag | default .Chart.AppVersion) | ternary "/healthz" "/readyz" }}
{{- end }}

{{/* The CPU limit is raised to the request, so that values which set only a large request stay valid. */}}
{{- define "etalon.resources" -}}
{{- $resources := deepCopy (.Values.resources | default dict) -}}
{{- $cores := dict -}}
{{- range $kind, $amounts := $resources -}}
{{- with $amounts.cpu -}}
{{- $_ := set $cores $kind (divf (toString . | trimSuffix "m") (toString . | hasSuffix "m" | ternary 1000 1)) -}}
{{- end -}}
{{- end -}}
{{- if and $cores.requests $cores.limits (gt $cores.requests $cores.limits) -}}
{{- $_ := set $resources.limits "cpu" $resources.requests.cpu -}}
{{- end -}}
{{- toYaml $resources -}}
{{- end }}

{{/* NAMESPACE/NAME of another release that owns the CRD, or nothing. Without a cluster (helm template) there is no owner. */}}
{{- define "etalon.otherOwnerOfCRD" -}}
{{- $crd := lookup "apiextensions.k8s.io/v1" "CustomResourceDefinition" "" "shardedcollections.sharding.etalon.dev" -}}
{{- $name := dig "metadata" "annotations" "meta.helm.sh/release-name" .Release.Name $crd -}}
{{- $namespace := dig "metadata" "annotations" "meta.helm.sh/release-namespace" .Release.Namespace $crd -}}
{{- if or (ne $name .Release.Name) (ne $namespace .Release.Namespace) }}{{ $namespace }}/{{ $name }}{{ end -}}
{{- end }}

{{/*
(list $ TEXT): with watchNamespace, limits every Etalon metric in TEXT to this release's operator pods or to the collections that
they manage. The matchers use single quotes, which need no escaping in JSON or YAML.
*/}}
{{- define "etalon.scopeQueries" -}}
{{- $text := last . -}}
{{- with first . -}}
{{- if .Values.watchNamespace -}}
{{- $name := include "etalon.name" . -}}
{{- /* Kubernetes shortens the generated names of pods to 63 characters. */ -}}
{{- $pods := gt (len $name) 46 | ternary (printf "%s.+" (trunc 58 $name)) (printf "%s-[a-z0-9]+-[a-z0-9]+" $name) -}}
{{- $text = regexReplaceAll `\b(etalon_\w+)\{` $text "${1}{SCOPE, " -}}
{{- $text = regexReplaceAll `\b(etalon_\w+)([^\w{])` $text "${1}{SCOPE}${2}" -}}
{{- $text = regexReplaceAll `\b(etalon_operator_\w+)\{SCOPE` $text (printf "${1}{namespace='%s', pod=~'%s'" .Release.Namespace $pods) -}}
{{- $text = replace "{SCOPE" (printf "{namespace='%s'" .Values.watchNamespace) $text -}}
{{- end -}}
{{- end -}}
{{- $text -}}
{{- end }}
