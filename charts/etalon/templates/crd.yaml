{{- if and .Values.crd.install (not (include "etalon.otherOwnerOfCRD" .)) }}
{{- range list "crd.yaml" "crd-backups.yaml" }}
{{- $crd := $.Files.Get . }}
{{- if $.Values.crd.keep }}
{{- $crd = replace "\nmetadata:\n" "\nmetadata:\n  annotations: {helm.sh/resource-policy: keep}\n" $crd }}
{{- end }}
---
{{ $crd }}
{{- end }}
{{- end }}
