apiVersion: v1
kind: ConfigMap
metadata: {name: prometheus}
data:
  prometheus.yml: |
    global: {scrape_interval: 1s, scrape_timeout: 1s, evaluation_interval: 1s}
    rule_files: [/etc/rules/rules.yaml]
    # The labels that charts/scrape.yaml takes from Kubernetes; pods are named by their addresses here.
    scrape_configs:
    - job_name: storages
      honor_labels: true
      dns_sd_configs: [{names: [orders-storages], type: A, port: 9400, refresh_interval: 1s}]
      relabel_configs:
      - {target_label: namespace, replacement: testprometheus}
      - {source_labels: [__address__], target_label: pod, replacement: 'orders-shard-$1'}
    - job_name: routers
      honor_labels: true
      dns_sd_configs: [{names: [orders-router-metrics], type: A, port: 9401, refresh_interval: 1s}]
      relabel_configs:
      - {target_label: namespace, replacement: testprometheus}
      - {source_labels: [__address__], target_label: pod, replacement: 'orders-router-$1'}
    - job_name: operator
      honor_labels: true
      dns_sd_configs: [{names: [etalon-operator.etalon-system], type: A, port: 9402, refresh_interval: 1s}]
      relabel_configs:
      - {target_label: namespace, replacement: etalon-system}
      - {source_labels: [__address__], target_label: pod, replacement: 'etalon-operator-$1'}
---
apiVersion: v1
kind: Service
metadata: {name: orders-router-metrics}
spec:
  clusterIP: None
  selector: {app.kubernetes.io/component: router}
  ports: [{name: metrics, port: 9401}]
---
apiVersion: v1
kind: Pod
metadata: {name: prometheus}
spec:
  securityContext: {runAsNonRoot: true, runAsUser: 65532, fsGroup: 65532, seccompProfile: {type: RuntimeDefault}}
  containers:
  - name: prometheus
    image: etalon/prometheus:test
    args: [--config.file=/etc/prometheus/prometheus.yml, --storage.tsdb.path=/data, --web.listen-address=0.0.0.0:9090]
    resources: {requests: {cpu: 50m}}
    securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
    readinessProbe: {httpGet: {path: /-/ready, port: 9090}, periodSeconds: 1}
    volumeMounts: [{name: config, mountPath: /etc/prometheus}, {name: rules, mountPath: /etc/rules}, {name: data, mountPath: /data}]
  volumes:
  - {name: config, configMap: {name: prometheus}}
  - {name: rules, configMap: {name: rules}}
  - {name: data, emptyDir: {}}
