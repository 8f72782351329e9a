// Package charts tries the charts, and what is made of them, on a real API server. No pod runs.
package charts

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"etalon.dev/e2e/cluster"
)

const (
	definition       = "shardedcollections.sharding.etalon.dev"
	backupDefinition = "collectionbackups.sharding.etalon.dev"
)

var (
	kube cluster.Cluster
	root string
)

func TestMain(m *testing.M) { os.Exit(run(m)) }

func run(m *testing.M) int {
	ctx, cancel := context.WithTimeout(context.Background(), cluster.StartTimeout()+3*time.Minute)
	defer cancel()
	err := start(ctx)
	if kube != nil {
		defer func() {
			if err := kube.Close(); err != nil {
				fmt.Fprintln(os.Stderr, err)
			}
		}()
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return m.Run()
}

func start(ctx context.Context) (err error) {
	if root, err = cluster.Root(); err != nil {
		return err
	}
	monitoring, err := cluster.Built("crds")
	if err != nil {
		return err
	}
	if kube, err = cluster.Start(ctx, cluster.Options{}); err != nil {
		return err
	}
	_, err = cluster.Kubectl(ctx, kube, "", "apply", "--server-side", "-f", monitoring)
	return err
}

func kubectl(t *testing.T, input string, args ...string) string {
	t.Helper()
	out, err := cluster.Kubectl(t.Context(), kube, input, args...)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

func helm(t *testing.T, args ...string) string {
	t.Helper()
	out, err := runHelm(t.Context(), kube, args...)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

func chart(name string) string { return filepath.Join(root, "charts", name) }

// namespace makes one in which only pods may run that need no rights, and removes it after the test.
func namespace(t *testing.T, name string) string {
	t.Helper()
	kubectl(t, "", "create", "namespace", name)
	kubectl(t, "", "label", "namespace", name, "pod-security.kubernetes.io/enforce=restricted", "pod-security.kubernetes.io/warn=restricted")
	t.Cleanup(func() { remove(t, "--wait=false", "namespace/"+name) })
	return name
}

func remove(t *testing.T, args ...string) {
	if _, err := cluster.Kubectl(context.Background(), kube, "", append([]string{"delete", "--ignore-not-found"}, args...)...); err != nil {
		t.Error(err)
	}
}

func wantText(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("no %q in:\n%s", part, text)
		}
	}
}

func TestGeneratedIsCurrent(t *testing.T) {
	if out, err := exec.CommandContext(t.Context(), cluster.Python(), chart("render.py"), "--check").CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}

func TestLint(t *testing.T) {
	helm(t, "lint", "--strict", chart("etalon"), chart("sharded-collection"))
	helm(t, "lint", "--strict", chart("etalon"), "--values", "testdata/operator.yaml")
	helm(t, "lint", "--strict", chart("sharded-collection"), "--values", "testdata/collection.yaml")
}

func TestRefusedValues(t *testing.T) {
	for _, test := range []struct{ chart, value, sentence string }{
		{"etalon", "replica=1", "additional properties 'replica' not allowed"},
		{"etalon", "image.name=a", "additional properties 'name' not allowed"},
		{"etalon", "image.tag=latest", "'not' failed"},
		{"etalon", "image.digest=latest", "does not match pattern"},
		{"etalon", "logLevel=loud", "value must be one of"},
		{"etalon", "podSecurityContext.runAsUser=0", "minimum"},
		{"sharded-collection", "test.podSecurityContext.user=1", "additional properties 'user' not allowed"},
		{"sharded-collection", "shardNum=4", "additional properties 'shardNum' not allowed"},
		{"sharded-collection", "spec.shardnum=4", "additional properties 'shardnum' not allowed"},
		{"sharded-collection", "spec.storage.volume=1Gi", "additional properties 'volume' not allowed"},
		{"sharded-collection", "spec.shardNum=many", "got string, want integer"},
	} {
		_, err := runHelm(t.Context(), kube, "template", chart(test.chart), "--set", test.value)
		if err == nil {
			t.Errorf("%s takes %s", test.chart, test.value)
		} else if !strings.Contains(err.Error(), test.sentence) {
			t.Errorf("%s: %v\nwanted: %s", test.value, err, test.sentence)
		}
	}
}

// Every object is asked about with strict validation: a field that the API lacks is an error.
func TestEveryTemplateIsTaken(t *testing.T) {
	kubectl(t, "", "apply", "--server-side", "-f", filepath.Join(root, "crds"))
	kubectl(t, "", "wait", "--for=condition=Established", "--timeout=30s", "crd/"+definition)
	t.Cleanup(func() { remove(t, "crd/"+definition, "crd/"+backupDefinition) })
	place := namespace(t, "dry")
	for _, test := range []struct {
		chart string
		args  []string
		want  []string
	}{
		{"etalon", nil, []string{"deployment.apps/etalon-operator created", "clusterrole.rbac.authorization.k8s.io/etalon-operator created"}},
		{"etalon", []string{"--values", "testdata/operator.yaml"}, []string{
			"podmonitor.monitoring.coreos.com/etalon-operator-storages created", "prometheusrule.monitoring.coreos.com/etalon-operator created",
			"configmap/etalon-operator-dashboard-collection created", "serviceaccount/robot created"}},
		{"etalon", []string{"--set", "watchNamespace=" + place, "--set", "monitoring.podMonitors=true"}, []string{
			"role.rbac.authorization.k8s.io/etalon-operator created", "clusterrole.rbac.authorization.k8s.io/dry:etalon-operator created"}},
		{"sharded-collection", nil, []string{"shardedcollection.sharding.etalon.dev/etalon created", "networkpolicy.networking.k8s.io/etalon-storages created", "pod/etalon-test created"}},
		{"sharded-collection", []string{"--values", "testdata/collection.yaml"}, []string{"shardedcollection.sharding.etalon.dev/etalon created"}},
	} {
		objects := helm(t, append([]string{"template", "etalon", chart(test.chart), "--namespace", place}, test.args...)...)
		wantText(t, kubectl(t, objects, "apply", "--dry-run=server", "--validate=strict", "-f", "-"), test.want...)
	}
}

func replicas(t *testing.T, place string) string {
	t.Helper()
	return kubectl(t, "", "get", "deployment/etalon-operator", "-n", place, "-o", "jsonpath={.spec.replicas}")
}

// The operator comes and goes; collections and their definition stay.
func TestInstallUpgradeUninstall(t *testing.T) {
	suffix := strings.ToLower(rand.Text()) // The namespaces of an earlier run may still be terminating.
	place, shop := namespace(t, "operators-"+suffix), namespace(t, "customers-"+suffix)
	t.Cleanup(func() { remove(t, "crd/"+definition, "crd/"+backupDefinition) })
	wantText(t, helm(t, "install", "etalon", chart("etalon"), "-n", place), "--set networkPolicy.operatorNamespace="+place)
	if got := replicas(t, place); got != "2" {
		t.Errorf("%s replicas", got)
	}
	kubectl(t, "", "wait", "--for=condition=Established", "--timeout=30s", "crd/"+definition)

	notes := helm(t, "install", "orders", chart("sharded-collection"), "-n", shop, "--set", "spec.shardNum=5,spec.router.service.type=NodePort")
	wantText(t, notes, "with 5 shards", "keeps its volumes", "The NodePort Service gets no traffic from outside")
	helm(t, "upgrade", "orders", chart("sharded-collection"), "-n", shop, "--reuse-values", "--set", "spec.shardNum=6")
	if got := kubectl(t, "", "get", "shcol/orders", "-n", shop, "-o", "jsonpath={.spec.shardNum}"); got != "6" {
		t.Errorf("%s shards", got)
	}

	// An upgrade brings the definition too: what somebody has taken from it comes back.
	kubectl(t, "", "patch", "crd", definition, "--type=json", `-p=[{"op": "remove", "path": "/spec/names/shortNames"}]`)
	helm(t, "upgrade", "etalon", chart("etalon"), "-n", place, "--set", "replicas=1,logLevel=debug")
	if got := replicas(t, place); got != "1" {
		t.Errorf("%s replicas", got)
	}
	if got := kubectl(t, "", "get", "crd", definition, "-o", "jsonpath={.spec.names.shortNames}"); got != `["shcol"]` {
		t.Errorf("the definition has the short names %s", got)
	}

	wantText(t, helm(t, "uninstall", "etalon", "-n", place), "[CustomResourceDefinition] "+definition, "[CustomResourceDefinition] "+backupDefinition)
	if got := kubectl(t, "", "get", "deployment,service,serviceaccount,role", "-n", place, "-o", "name", "-l", "app.kubernetes.io/name=etalon"); got != "" {
		t.Errorf("left: %s", got)
	}
	kubectl(t, "", "get", "shcol/orders", "-n", shop, "-o", "name")
	// It takes over what it left.
	helm(t, "install", "etalon", chart("etalon"), "-n", place)
	helm(t, "uninstall", "etalon", "-n", place)
	helm(t, "uninstall", "orders", "-n", shop)
}

// Without Helm, as people do it, twice.
func TestPlainYAML(t *testing.T) {
	file := chart("install.yaml")
	t.Cleanup(func() { remove(t, "-f", file) })
	wantText(t, kubectl(t, "", "apply", "-f", file), "deployment.apps/etalon-operator created")
	if again := kubectl(t, "", "apply", "-f", file); strings.Contains(again, "configured") {
		t.Errorf("changed by nothing:\n%s", again)
	}
}

// The operator itself, with the token of its service account: every call must be allowed. It runs here and not in a pod.
func TestRightsOfTheOperator(t *testing.T) {
	for _, test := range []struct {
		name  string
		watch string // the namespace that it looks after
	}{{"all", ""}, {"one", "shop-one"}} {
		t.Run(test.name, func(t *testing.T) {
			place, shop := namespace(t, "operator-"+test.name), namespace(t, "shop-"+test.name)
			t.Cleanup(func() { remove(t, "crd/"+definition, "crd/"+backupDefinition) })
			helm(t, "install", "etalon", chart("etalon"), "-n", place, "--set", "watchNamespace="+test.watch)
			t.Cleanup(func() { _, _ = runHelm(context.Background(), kube, "uninstall", "etalon", "-n", place) })
			kubectl(t, "", "wait", "--for=condition=Established", "--timeout=30s", "crd/"+definition)
			begun := time.Now()
			runOperator(t, place, test.watch)

			helm(t, "install", "orders", chart("sharded-collection"), "-n", shop, "--set", "spec.shardNum=2")
			for _, child := range []string{"statefulset/orders-shard-0", "service/orders", "poddisruptionbudget/orders-router", "pod/orders-shard-1-2"} {
				kubectl(t, "", "wait", "-n", shop, "--for=create", "--timeout=60s", child)
			}
			kubectl(t, "", "wait", "-n", shop, "--for=condition=Ready=false", "--timeout=60s", "shcol/orders")

			user := "system:serviceaccount:" + place + ":etalon-operator"
			writes, err := cluster.Writes(t.Context(), kube, begun, func(w cluster.Write) bool { return w.User == user })
			if err != nil {
				t.Fatal(err)
			}
			for _, write := range writes {
				if write.Code == 403 {
					t.Errorf("not allowed: %s", write)
				}
			}
			if len(writes) < 10 {
				t.Errorf("only %d writes", len(writes))
			}
			for _, action := range []string{"list secrets", "watch secrets", "create pods/exec", "create pods", "list leases", "create clusterroles"} {
				args := append([]string{"auth", "can-i", "-n", shop, "--as=" + user}, strings.Fields(action)...)
				if out, _ := cluster.Kubectl(t.Context(), kube, "", args...); strings.TrimSpace(out) != "no" {
					t.Errorf("may it %s? %s", action, out)
				}
			}
		})
	}
}

// runOperator starts the program as the deployment of the chart would, until the test ends.
func runOperator(t *testing.T, place, watch string) {
	t.Helper()
	var config struct {
		APIVersion string           `json:"apiVersion"`
		Kind       string           `json:"kind"`
		Current    string           `json:"current-context"`
		Clusters   json.RawMessage  `json:"clusters"`
		Contexts   json.RawMessage  `json:"contexts"`
		Users      []map[string]any `json:"users"`
	}
	text, err := os.ReadFile(kube.Kubeconfig())
	if err == nil {
		err = json.Unmarshal(text, &config)
	}
	if err != nil {
		t.Fatal(err)
	}
	token := strings.TrimSpace(kubectl(t, "", "create", "token", "etalon-operator", "-n", place))
	config.Users[0]["user"] = map[string]string{"token": token}
	if text, err = json.Marshal(config); err != nil {
		t.Fatal(err)
	}
	own := filepath.Join(t.TempDir(), "kubeconfig")
	if err := os.WriteFile(own, text, 0o600); err != nil {
		t.Fatal(err)
	}
	args := []string{"--platform=kubernetes", "--kubeconfig=" + own, "--lease-namespace=" + place}
	if watch != "" {
		args = append(args, "--namespace="+watch)
	}
	command := exec.Command(filepath.Join(root, "build/dev/bin/etalon-operator"), args...)
	log := new(strings.Builder)
	command.Stderr = log
	if err := command.Start(); err != nil {
		t.Fatalf("%v: ./test builds it before", err)
	}
	t.Cleanup(func() {
		_ = command.Process.Signal(os.Interrupt)
		if err := command.Wait(); err != nil || t.Failed() {
			t.Errorf("the operator: %v\n%s", err, log)
		}
	})
}
