package apiserver

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"etalon.dev/e2e/cluster"
)

func eventually(t *testing.T, what string, met func() bool) {
	t.Helper()
	for begun := time.Now(); !met(); time.Sleep(100 * time.Millisecond) {
		if time.Since(begun) > 2*time.Minute {
			t.Fatalf("%s: not within two minutes", what)
		}
	}
}

// operator is the real program, outside the cluster.
type operator struct{ address, log string }

func startOperator(ctx context.Context, t *testing.T, root string, kube cluster.Cluster, namespace string) operator {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	o := operator{address: listener.Addr().String(), log: filepath.Join(t.TempDir(), "log")}
	_ = listener.Close()
	log, err := os.Create(o.log)
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	program := exec.CommandContext(ctx, filepath.Join(root, "build/dev/bin/etalon-operator"), "--platform=kubernetes",
		"--kubeconfig="+kube.Kubeconfig(), "--namespace", namespace, "--lease-namespace=default", "--metrics-listen="+o.address)
	program.Stderr = log
	if err := program.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = program.Process.Kill()
		_ = program.Wait()
		if t.Failed() {
			t.Logf("the operator of %s:\n%s", namespace, o.logged())
		}
	})
	return o
}

func (o operator) logged() string {
	text, _ := os.ReadFile(o.log)
	return string(text)
}

// responds returns the HTTP status of a page, or 0.
func (o operator) responds(page string) int {
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: 10 * time.Second}
	response, err := client.Get("http://" + o.address + page)
	if err != nil {
		return 0
	}
	defer response.Body.Close()
	return response.StatusCode
}

// TestTwoOperators starts one operator for each of two namespaces, with their Leases in the same one, before the CRD exists.
func TestTwoOperators(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), cluster.StartTimeout()+8*time.Minute)
	defer cancel()
	root, kube := startAPIServer(ctx, t)
	kubectl := func(args ...string) string {
		t.Helper()
		out, err := cluster.Kubectl(ctx, kube, "", args...)
		if err != nil {
			t.Fatal(err)
		}
		return out
	}
	namespaces := []string{"first", "second"}
	var operators []operator
	for _, namespace := range namespaces {
		kubectl("create", "namespace", namespace)
		o := startOperator(ctx, t, root, kube, namespace)
		eventually(t, "the failing list is logged", func() bool { return strings.Contains(o.logged(), `"resource":"shardedcollections"`) })
		if ready, alive := o.responds("/readyz"), o.responds("/healthz"); ready != 503 || alive != 200 {
			t.Errorf("without the CRD, /readyz is %d and /healthz is %d", ready, alive)
		}
		operators = append(operators, o)
	}
	kubectl("apply", "-f", filepath.Join(root, "crds"))
	kubectl("wait", "--for=condition=Established", "--timeout=1m", "-f", filepath.Join(root, "crds"))
	for i, namespace := range namespaces {
		eventually(t, "the operator is ready", func() bool { return operators[i].responds("/readyz") == 200 })
		// The example sets every field, so the API server validates all that the operator makes of them.
		kubectl("-n", namespace, "apply", "-f", filepath.Join(root, "e2e/crd/example.yaml"))
		kubectl("-n", namespace, "patch", "shcol", "orders", "--type=merge", "-p", `{"spec": {"paused": false}}`)
		eventually(t, "the StatefulSets exist", func() bool {
			return len(strings.Fields(kubectl("-n", namespace, "get", "statefulsets", "-o", "name"))) == 3
		})
	}

	says := func(condition, text string) {
		t.Helper()
		path := fmt.Sprintf(`jsonpath={.status.conditions[?(@.type=="%s")].message}`, condition)
		eventually(t, condition+" says "+text, func() bool {
			return strings.Contains(kubectl("-n", "first", "get", "shcol", "orders", "-o", path), text)
		})
	}
	says("Stalled", "cannot be created: FailedCreate")
	// The CRD does not check the inside of an affinity.
	for affinity, text := range map[string]string{`{"nodeAfinity": {}}`: "unknown field", `{"podAntiAffinity": "yes"}`: "cannot unmarshal"} {
		kubectl("-n", "first", "patch", "shcol", "orders", "--type=json", "-p",
			`[{"op": "replace", "path": "/spec/storage/pod/affinity", "value": `+affinity+`}]`)
		says("Stalled", text)
	}

	// A third operator watches all namespaces, and must stand back.
	field := func(object, path string) string {
		return kubectl("-n", "second", "get", object, "-o", "jsonpath={"+path+"}")
	}
	manager := field("shcol/orders", ".status.operator.name")
	third := startOperator(ctx, t, root, kube, "")
	eventually(t, "the recorded operator responds to the third one", func() bool {
		return field("shcol/orders", ".status.operator.contender") != "" && field("shcol/orders", ".status.operator.contested") == ""
	})
	eventually(t, "an event names the conflict", func() bool {
		return strings.Contains(field("events", ".items[*].message"), "leaves this collection alone")
	})
	if now := field("shcol/orders", ".status.operator.name"); now != manager || strings.Contains(third.logged(), `"action"`) {
		t.Errorf("the third operator has interfered; the recorded one was %q, and is %q", manager, now)
	}
}
