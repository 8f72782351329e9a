apiVersion: v1
kind: Service
metadata:
  name: {{ include "etalon.name" . }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "etalon.labels" . | nindent 4 }}
spec:
  clusterIP: None  # only the leader knows the collections: who asks by name has to find each operator
  publishNotReadyAddresses: true  # an operator that is not ready must still be scraped
  selector: {{- include "etalon.selector" . | nindent 4 }}
  ports:
  - {name: metrics, port: 9402, targetPort: metrics}
