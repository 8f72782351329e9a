package collection

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"etalon.dev/e2e/cluster"
)

// runBlock runs the marked shell block of a page in the test's namespace. Both paths are relative to root.
func (o *orders) runBlock(root, page, mark, directory string) {
	o.t.Helper()
	text, err := os.ReadFile(filepath.Join(root, page))
	if err != nil {
		o.t.Fatal(err)
	}
	commands := regexp.MustCompile("(?s)<!-- test: " + mark + " -->\n```sh\n(.*?)```").FindSubmatch(text)
	if commands == nil {
		o.t.Fatalf("%s has no block marked %s", page, mark)
	}
	shell := exec.CommandContext(o.ctx, "bash", "-e", "-o", "pipefail", "-c",
		`kubectl() { "$ROOT/build/e2e/bin/kubectl" -n "$NAMESPACE" "$@"; }`+"\n"+string(commands[1]))
	shell.Dir = filepath.Join(root, directory)
	shell.Env = append(os.Environ(), "KUBECONFIG="+kube.Kubeconfig(), "NAMESPACE="+o.ns, "ROOT="+root)
	if out, err := shell.CombinedOutput(); err != nil {
		o.t.Fatalf("%v\n%s", err, out)
	}
}

// runBank moves money for a while. The program fails if a call fails or the total changes.
func (o *orders) runBank(root, seconds string) {
	o.t.Helper()
	address := o.field("service/orders", ".spec.clusterIP") + ":7100"
	out, err := exec.CommandContext(o.ctx, filepath.Join(root, "build/e2e/bin/bank"), address, seconds).CombinedOutput()
	if err != nil || !strings.Contains(string(out), "total 20000") || strings.HasPrefix(string(out), "0 transfers") {
		o.t.Fatalf("the bank: %v\n%s", err, out)
	}
}

func (o *orders) sortedFields(kind, selector, path string) []string {
	o.t.Helper()
	return slices.Sorted(slices.Values(strings.Fields(o.kubectl("get", kind, "-l", selector, "-o", "jsonpath={.items[*]"+path+"}"))))
}

// TestFunctions deploys stored functions, breaks and updates them, and reshards while they move money.
func TestFunctions(t *testing.T) {
	applicationTests.join(t)
	root, err := cluster.Root()
	if err != nil {
		t.Fatal(err)
	}
	o := newNamespace(t)
	begun := time.Now()
	o.runBlock(root, "docs/operate/functions.md", "deploy-functions", ".")
	o.create(`{"spec": {"replicasPerShard": 1, "functionsConfigMapRef": {"name": "orders-functions"},
		"spaces": [{"name": "customers"}, {"name": "accounts"}, {"name": "transfers"}]}}`)
	o.ready()
	o.runBank(root, "0.2")

	const all, routers = "etalon.dev/collection=orders", "app.kubernetes.io/component=router"
	o.eventually("the headless Service lists both routers", func() bool {
		listed := o.sortedFields("endpointslices", "kubernetes.io/service-name=orders-router-headless", ".endpoints[?(@.conditions.ready==true)].addresses[*]")
		return len(listed) == 2 && slices.Equal(listed, o.sortedFields("pods", routers, ".status.podIP"))
	})
	if ip := o.field("service/orders-router-headless", ".spec.clusterIP"); ip != "None" {
		o.t.Errorf("the headless Service has the address %s", ip)
	}
	if got := o.field("shcol/orders", ".status.routers.headlessAddress"); got != "orders-router-headless."+o.ns+".svc.cluster.local:7100" {
		o.t.Errorf("the status has the headless address %q", got)
	}

	containers := func() []string { return o.sortedFields("pods", all, ".status.containerStatuses[*].containerID") }
	before := containers()
	o.kubectl("patch", "configmap/orders-functions", "-p", `{"data": {"audit.lua": "local m = {}\n\nreturn m m\n"}}`)
	o.says("FunctionsReady", "audit.lua:3")
	o.eventually("a warning has the file and line", func() bool {
		return strings.Contains(o.kubectl("get", "events", "--field-selector", "type=Warning,reason=InvalidModule"), "audit.lua:3")
	})
	o.ready()
	o.runBank(root, "0.2")
	o.kubectl("patch", "configmap/orders-functions", "-p", `{"data": {"audit.lua": "return {ping = etalon.read_only(function() return 1 end)}"}}`)
	o.says("FunctionsReady", "True: version 2 is on every shard: 3 functions in 2 modules")
	if got := o.field("shcol/orders", ".status.functionsVersion"); got != "2" {
		o.t.Errorf("status.functionsVersion is %q", got)
	}
	if after := containers(); !slices.Equal(before, after) {
		o.t.Errorf("a change of functions restarted containers: %v, then %v", before, after)
	}

	o.patch(shards(4))
	o.eventually("four shards are ready", func() bool {
		o.runBank(root, "2")
		s, _ := o.status()
		return s.ReadyShards == 4 && strings.HasPrefix(o.condition("Ready"), "True")
	})
	o.ready()
	o.expectNoWrites(begun, "configmaps/orders-functions")
}
