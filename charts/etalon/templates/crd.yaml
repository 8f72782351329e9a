{{- if and .Values.crd.install (not (include "etalon.otherOwnerOfCRD" .)) }}
{{- $crd := .Files.Get "crd.yaml" }}
{{- if .Values.crd.keep }}
{{- $crd = replace "\nmetadata:\n" "\nmetadata:\n  annotations: {helm.sh/resource-policy: keep}\n" $crd }}
{{- end }}
{{ $crd }}
{{- end }}
