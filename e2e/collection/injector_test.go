package collection

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"math/big"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	"etalon.dev/e2e/cluster"
)

const sidecarPatch = `[{"op": "add", "path": "/spec/containers/0", "value": {"name": "mesh", "image": "localhost/pause:1",
	"securityContext": {"allowPrivilegeEscalation": false, "capabilities": {"drop": ["ALL"]}}}}]`

const sidecarWebhook = `
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata: {name: %[1]s}
webhooks:
- name: sidecars.test.etalon.dev
  admissionReviewVersions: [v1]
  sideEffects: None
  clientConfig: {url: "https://%[2]s/", caBundle: "%[3]s"}
  rules: [{operations: [CREATE], apiGroups: [""], apiVersions: [v1], resources: [pods]}]
  namespaceSelector: {matchExpressions: [{key: kubernetes.io/metadata.name, operator: In, values: [%[1]s, %[1]s-restored]}]}
  objectSelector: {matchExpressions: [{key: batch.kubernetes.io/job-name, operator: Exists}]}
`

// sidecarInjector is an admission webhook for the pods whose names have one of its prefixes.
type sidecarInjector []string

func (prefixes sidecarInjector) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var review struct {
		Request struct {
			UID    string
			Object struct{ Metadata struct{ GenerateName string } }
		}
	}
	if err := json.NewDecoder(r.Body).Decode(&review); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	response := map[string]any{"uid": review.Request.UID, "allowed": true}
	name := review.Request.Object.Metadata.GenerateName
	if slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(name, prefix) }) {
		response["patchType"], response["patch"] = "JSONPatch", []byte(sidecarPatch)
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(map[string]any{"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "response": response})
}

// injectSidecars gives the pods of the Jobs with these prefixes a first container that never ends. It covers this namespace and
// the one that adds "-restored" to its name.
func (o *orders) injectSidecars(prefixes ...string) {
	o.t.Helper()
	listener := o.listenInCluster()
	public, private, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		o.t.Fatal(err)
	}
	template := &x509.Certificate{SerialNumber: big.NewInt(1), IPAddresses: []net.IP{listener.Addr().(*net.TCPAddr).IP},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour)}
	certificate, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	if err != nil {
		o.t.Fatal(err)
	}
	server := &http.Server{Handler: sidecarInjector(prefixes), ReadHeaderTimeout: time.Minute,
		TLSConfig: &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{certificate}, PrivateKey: private}}}}
	go func() { _ = server.ServeTLS(listener, "", "") }()
	o.t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		_, _ = cluster.Kubectl(ctx, kube, "", "delete", "mutatingwebhookconfiguration", o.ns)
		_ = server.Close()
	})
	bundle := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate})
	o.submit(fmt.Sprintf(sidecarWebhook, o.ns, listener.Addr(), base64.StdEncoding.EncodeToString(bundle)))
}
