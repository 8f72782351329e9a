package collection

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

const suppliedCertificates = `{"spec": {"shardNum": 1, "replicasPerShard": 1,
	"security": {"secrets": {"storage": "my-storage", "router": "my-router", "operator": "my-operator"}},
	"users": [{"name": "app", "grants": [{"space": "accounts", "allow": ["Read"]}]}]}}`

// newCertificate writes dir/NAME.key and dir/NAME.crt, with an RSA key as cert-manager makes by default.
func (o *orders) newCertificate(dir, name string, options ...string) {
	o.t.Helper()
	args := []string{"req", "-x509", "-newkey", "rsa:2048", "-noenc", "-days", "30", "-subj", "/CN=my-" + name,
		"-keyout", name + ".key", "-out", name + ".crt"}
	command := exec.CommandContext(o.ctx, "openssl", append(args, options...)...)
	command.Dir = dir
	if out, err := command.CombinedOutput(); err != nil {
		o.t.Fatalf("openssl: %v\n%s", err, out)
	}
}

// supply creates the Secret my-ROLE with a certificate from the CA in dir.
func (o *orders) supply(dir, role string) {
	o.t.Helper()
	names := fmt.Sprintf("URI:etalon://orders.%[1]s/%[2]s,DNS:%[2]s.orders.%[1]s.etalon.internal,DNS:orders.%[1]s.svc", o.ns, role)
	o.newCertificate(dir, role, "-CA", "ca.crt", "-CAkey", "ca.key", "-addext", "basicConstraints=CA:FALSE", "-addext", "subjectAltName="+names)
	o.kubectl("create", "secret", "generic", "my-"+role, "--type=kubernetes.io/tls", "--from-file=ca.crt="+filepath.Join(dir, "ca.crt"),
		"--from-file=tls.crt="+filepath.Join(dir, role+".crt"), "--from-file=tls.key="+filepath.Join(dir, role+".key"))
}

// TestSuppliedCertificates runs a collection on Secrets of the shape that cert-manager writes. One of them comes late.
func TestSuppliedCertificates(t *testing.T) {
	smallTests.join(t)
	o, dir := newNamespace(t), t.TempDir()
	o.newCertificate(dir, "ca")
	o.supply(dir, "storage")
	o.supply(dir, "operator")
	o.create(suppliedCertificates)
	o.says("Secure", "my-router")
	o.supply(dir, "router")
	o.ready()
	o.secure("Secured")

	if issuer := o.routerCertificate().Issuer.CommonName; issuer != "my-ca" {
		o.t.Errorf("the routers' certificate is from %q", issuer)
	}
	o.ctl("put", "accounts", "alice", "a-1", "a-secured-record")
	if record := o.ctl("get", "accounts", "alice", "a-1"); !strings.Contains(record, "a-secured-record") {
		o.t.Errorf("the record is %s", record)
	}
	o.expectRead(o.secret("orders-user-app"), "accounts", "does not exist")
	o.expectRead(nil, "accounts", "UNAUTHENTICATED")
}
