apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "etalon.name" . }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "etalon.labels" . | nindent 4 }}
spec:
  replicas: {{ .Values.replicas }}
  revisionHistoryLimit: 2
  {{- if .Values.watchNamespace }}
  # Version 0.1.0 uses another Lease, so old pods stop before new ones start.
  strategy: {type: RollingUpdate, rollingUpdate: {maxSurge: 0, maxUnavailable: 100%}}
  {{- end }}
  selector:
    matchLabels: {{- include "etalon.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "etalon.selector" . | nindent 8 }}
        {{- with .Values.podLabels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- with .Values.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      serviceAccountName: {{ include "etalon.serviceAccount" . }}
      automountServiceAccountToken: true
      enableServiceLinks: false
      terminationGracePeriodSeconds: 30
      securityContext:
        runAsNonRoot: true
        {{- with dig "podSecurityContext" (dict "runAsUser" 65532 "runAsGroup" 65532) .Values.AsMap }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        seccompProfile: {type: RuntimeDefault}
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets: {{- toYaml . | nindent 6 }}
      {{- end }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ . }}
      {{- end }}
      containers:
      - name: operator
        image: {{ include "etalon.image" . }}
        imagePullPolicy: {{ .Values.image.pullPolicy }}
        args:
        - --platform=kubernetes
        - --metrics-listen=0.0.0.0:9402
        - --image-prefix={{ .Values.imagePrefix }}
        - --cluster-domain={{ .Values.clusterDomain }}
        - --log-level={{ .Values.logLevel }}
        {{- with .Values.watchNamespace }}
        - --namespace={{ . }}
        {{- end }}
        ports:
        - {name: metrics, containerPort: 9402}
        readinessProbe:
          httpGet: {path: {{ include "etalon.readinessPath" . }}, port: metrics}
          periodSeconds: 5
          timeoutSeconds: 5
        livenessProbe:
          httpGet: {path: /healthz, port: metrics}
          periodSeconds: 10
          timeoutSeconds: 5
          failureThreshold: 6
        resources: {{- include "etalon.resources" . | nindent 10 }}
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities: {drop: [ALL]}
        terminationMessagePolicy: FallbackToLogsOnError
        {{- with .Values.extraVolumeMounts }}
        volumeMounts: {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- with .Values.extraVolumes }}
      volumes: {{- toYaml . | nindent 6 }}
      {{- end }}
      {{- with .Values.nodeSelector }}
      nodeSelector: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations: {{- toYaml . | nindent 6 }}
      {{- end }}
      {{- with .Values.affinity }}
      affinity: {{- toYaml . | nindent 8 }}
      {{- end }}
      topologySpreadConstraints:
      {{- range .Values.topologySpreadConstraints }}
      - {{ toYaml . | indent 8 | trim }}
        {{- if not (hasKey . "labelSelector") }}
        labelSelector:
          matchLabels: {{- include "etalon.selector" $ | nindent 12 }}
        {{- end }}
      {{- else }}
      - maxSkew: 1
        topologyKey: kubernetes.io/hostname
        whenUnsatisfiable: ScheduleAnyway
        labelSelector:
          matchLabels: {{- include "etalon.selector" . | nindent 12 }}
      {{- end }}
