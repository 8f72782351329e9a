apiVersion: v1
kind: Config
current-context: here
contexts:
- {name: here, context: {cluster: near, user: me}}
- {name: there, context: {cluster: far, user: cert, namespace: x}}
clusters:
- name: near
  cluster: {server: "https://10.0.0.1:6443", certificate-authority: pki/ca.crt}
- name: far
  cluster: {server: "https://far.example.org", certificate-authority-data: Y2EgdGV4dA==,
            tls-server-name: kubernetes}
users:
- {name: me, user: {token: s3cret}}
- {name: cert, user: {client-certificate-data: Y2VydA==, client-key: /abs/key}}
