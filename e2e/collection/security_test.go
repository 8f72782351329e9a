package collection

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"etalon.dev/e2e/cluster"
)

const turnSecurityOn = `{"spec": {
	"security": {"allowPlaintextClients": true, "certificateLifetimeSeconds": 60, "rotationGraceSeconds": 10},
	"users": [
		{"name": "app", "grants": [{"space": "accounts", "allow": ["Read", "Write"]}]},
		{"name": "job", "authentication": "Certificate", "grants": [{"space": "*", "allow": ["Read", "Write"]}]}]}}`

func (o *orders) secret(name string) map[string][]byte {
	o.t.Helper()
	var object struct{ Data map[string][]byte }
	if err := json.Unmarshal([]byte(o.kubectl("get", "secret", name, "-o", "json")), &object); err != nil {
		o.t.Fatal(err)
	}
	return object.Data
}

func (o *orders) podIPs(selector string) []string {
	o.t.Helper()
	return o.sortedFields("pods", selector, ".status.podIP")
}

// secure waits until the Secure condition of the newest spec has this reason.
func (o *orders) secure(reason string) {
	o.t.Helper()
	begun := time.Now()
	o.eventually("Secure has the reason "+reason, func() bool {
		s, generation := o.status()
		for _, c := range s.Conditions {
			if c.Type == "Secure" {
				return c.Reason == reason && s.ObservedGeneration == generation
			}
		}
		return false
	})
	o.t.Logf("after %.1f s Secure is %s", time.Since(begun).Seconds(), o.condition("Secure"))
}

// capture returns a function that ends it and requires that records were visible, or that none was.
func (o *orders) capture(a *application) (finish func(visible bool)) {
	o.t.Helper()
	capture, err := cluster.StartCapture(o.ctx, kube, o.podIPs("etalon.dev/collection=orders"), 7100, marker)
	if err != nil {
		o.t.Fatal(err)
	}
	o.t.Cleanup(capture.Stop)
	return func(visible bool) {
		o.t.Helper()
		a.awaitWrites(50)
		o.eventually("packets are captured", func() bool { return capture.Bytes() > 100_000 })
		capture.Stop()
		o.t.Logf("%d records in %d captured bytes", capture.Matches(), capture.Bytes())
		if (capture.Matches() > 0) != visible {
			o.t.Errorf("%d records were captured in plaintext", capture.Matches())
		}
	}
}

// routerCertificate is what a router presents to a client that knows only the Service's name and the CA.
func (o *orders) routerCertificate() *x509.Certificate {
	o.t.Helper()
	config := &tls.Config{RootCAs: x509.NewCertPool(), ServerName: "orders." + o.ns + ".svc", NextProtos: []string{"h2"}}
	config.RootCAs.AppendCertsFromPEM(o.secret("orders-user-app")["ca.crt"])
	connection, err := tls.DialWithDialer(&net.Dialer{Timeout: time.Minute}, "tcp", o.field("service/orders", ".spec.clusterIP")+":7100", config)
	if err != nil {
		o.t.Fatal(err)
	}
	defer connection.Close()
	return connection.ConnectionState().PeerCertificates[0]
}

// readAs runs etalonctl with a copy of a user's Secret, or without credentials if there are no files.
func (o *orders) readAs(files map[string][]byte, space string) string {
	o.t.Helper()
	root, err := cluster.Root()
	if err != nil {
		o.t.Fatal(err)
	}
	command := exec.CommandContext(o.ctx, filepath.Join(root, "build/dev/bin/etalonctl"),
		"--router", o.field("service/orders", ".spec.clusterIP")+":7100", "get", space, "nobody", "nothing")
	if files != nil {
		dir := o.t.TempDir()
		for name, content := range files {
			if err := os.WriteFile(filepath.Join(dir, name), content, 0o600); err != nil {
				o.t.Fatal(err)
			}
		}
		command.Env = append(os.Environ(), "ETALON_SECRET_DIR="+dir)
	}
	out, _ := command.CombinedOutput() // The record does not exist, so it always fails.
	return string(out)
}

func (o *orders) expectRead(files map[string][]byte, space, text string) {
	o.t.Helper()
	if out := o.readAs(files, space); !strings.Contains(out, text) {
		o.t.Errorf("reading %s as %q: want %q in:\n%s", space, files["username"], text, out)
	}
}

// TestSecurity turns security on, rotates everything and reshards, while applications write.
func TestSecurity(t *testing.T) {
	applicationTests.join(t)
	begun := time.Now()
	o := newOrders(t, `{"spec": {"shardNum": 1}}`)
	o.secure("Plaintext")
	plaintext := o.startApplication("plaintext")
	o.capture(plaintext)(true)
	requests, err := cluster.SecretRequests(o.ctx, kube, begun, func(w cluster.Write) bool {
		return strings.HasPrefix(w.Agent, "etalon") && w.Namespace == o.ns
	})
	if err != nil || len(requests) > 0 {
		o.t.Errorf("requests for Secrets without security: %v %v", requests, err)
	}

	o.kubectl("create", "secret", "generic", "orders-user-app", "--from-literal=password=mine")
	o.patch(turnSecurityOn)
	o.says("Secure", "orders-user-app")
	o.expectNoWrites(begun, "secrets/orders-user-app")
	o.kubectl("delete", "secret", "orders-user-app")
	o.secure("PlaintextClientsAllowed")
	o.ready()

	app, job := o.startApplication("app"), o.startApplication("job")
	plaintext.stop()
	o.patch(`{"spec": {"security": {"allowPlaintextClients": false}}}`)
	o.secure("Secured")
	finishCapture := o.capture(app)
	old := o.secret("orders-user-app")
	o.expectRead(old, "accounts", "does not exist")
	o.expectRead(old, "customers", "PERMISSION_DENIED")
	o.expectRead(nil, "accounts", "UNAUTHENTICATED")

	containers := func() string {
		return strings.Join(o.sortedFields("pods", "etalon.dev/collection=orders", ".status.containerStatuses[*].containerID"), " ")
	}
	before, first := containers(), o.routerCertificate()
	o.checkRotations(old)
	if now := o.routerCertificate(); !now.NotAfter.After(first.NotAfter) || now.NotAfter.After(time.Now().Add(2*time.Minute)) {
		o.t.Errorf("the routers' certificate ended at %s, and now ends at %s", first.NotAfter, now.NotAfter)
	}
	if after := containers(); after != before {
		o.t.Errorf("rotations restarted containers: %s, then %s", before, after)
	}

	o.patch(shards(2))
	o.ready()
	// The CA is no longer rotating, so only a renewal can replace this certificate.
	last := o.routerCertificate()
	o.eventually("the routers' certificate is renewed", func() bool { return o.routerCertificate().NotAfter.After(last.NotAfter) })
	o.eventually("the first certificate has expired", func() bool { return time.Now().After(first.NotAfter) })
	finishCapture(false)
	app.stop()
	job.stop()
	o.secure("Secured")
	o.eventually("replicas are equal", func() bool {
		said, err := o.tryCtl("status", "--verify")
		return err == nil && strings.Contains(said, "replicas equal")
	})
	o.checkExpiryMetrics()
	o.checkNothingLeaks(old["password"], o.secret("orders-user-app")["password"], []byte("PRIVATE KEY"))
}

// checkRotations replaces a password, a user's key and the CA. `old` is the Secret of the user app before that.
func (o *orders) checkRotations(old map[string][]byte) {
	o.kubectl("patch", "shcol", "orders", "--type=json", "-p", `[{"op": "add", "path": "/spec/users/0/rotation", "value": 1},
		{"op": "add", "path": "/spec/users/1/rotation", "value": 1}]`)
	o.eventually("the password is new", func() bool { return !bytes.Equal(o.secret("orders-user-app")["password"], old["password"]) })
	o.expectRead(o.secret("orders-user-app"), "accounts", "does not exist")
	o.eventually("the old password is rejected", func() bool { return strings.Contains(o.readAs(old, "accounts"), "UNAUTHENTICATED") })

	o.patch(`{"spec": {"security": {"caRotation": 1}}}`)
	for _, name := range []string{"orders-user-app", "orders-router-tls", "orders-shard-0-tls"} {
		o.eventually(name+" has dropped the old CA", func() bool { return !bytes.Contains(o.secret(name)["ca.crt"], old["ca.crt"]) })
	}
	o.secure("Secured")
}

func (o *orders) checkExpiryMetrics() {
	operators := strings.Fields(o.kubectl("-n", "etalon-system", "get", "pods", "-o", "jsonpath={.items[*].status.podIP}"))
	for _, source := range []struct {
		ips          []string
		port, metric string
	}{
		{o.podIPs("app.kubernetes.io/component=storage"), "9400", "etalon_certificate_expiry_seconds{"},
		{o.podIPs("app.kubernetes.io/component=router"), "9401", "etalon_router_certificate_expiry_seconds{"},
		{operators, "9402", `etalon_collection_certificate_expiry_seconds{namespace="` + o.ns + `"`},
	} {
		var pages string
		for _, ip := range source.ips {
			page, _ := httpGet(net.JoinHostPort(ip, source.port), "/metrics") // A pod may be terminating.
			pages += page
		}
		if !strings.Contains(pages, source.metric) {
			o.t.Errorf("no pod exports %s", source.metric)
		}
	}
}

func (o *orders) checkNothingLeaks(secrets ...[]byte) {
	public := o.kubectl("get", "shcol,events,configmaps,pods", "-o", "json") +
		o.kubectl("-n", "etalon-system", "logs", "-l", "app.kubernetes.io/component=operator", "--tail=-1", "--ignore-errors") +
		o.kubectl("logs", "-l", "etalon.dev/collection=orders", "--all-containers", "--tail=-1", "--ignore-errors")
	for i, secret := range secrets {
		if strings.Contains(public, string(secret)) {
			o.t.Errorf("secret %d is in a log, an event or an object", i)
		}
	}
}
