package collection

import (
	"context"
	"encoding/json"
	"os/exec"
	"strings"
	"testing"

	"etalon.dev/e2e/cluster"
	lua "github.com/yuin/gopher-lua"
)

func toLua(state *lua.LState, value any) lua.LValue {
	table := state.NewTable()
	switch value := value.(type) {
	case bool:
		return lua.LBool(value)
	case float64:
		return lua.LNumber(value)
	case string:
		return lua.LString(value)
	case []any:
		for _, element := range value {
			table.Append(toLua(state, element))
		}
	case map[string]any:
		for key, element := range value {
			table.RawSetString(key, toLua(state, element))
		}
	default:
		return lua.LNil
	}
	return table
}

// health returns "Status: message". It uses the interpreter of Argo CD, which by default offers a script few libraries.
func (o *orders) health(script string, object []byte) string {
	o.t.Helper()
	var decoded any
	if err := json.Unmarshal(object, &decoded); err != nil {
		o.t.Fatal(err)
	}
	state := lua.NewState(lua.Options{SkipOpenLibs: true})
	defer state.Close()
	state.Push(state.NewFunction(lua.OpenBase))
	state.Call(0, 0)
	state.SetGlobal("obj", toLua(state, decoded))
	if err := state.DoString(script); err != nil {
		o.t.Fatalf("%v, for %s", err, object)
	}
	result := state.Get(-1)
	return state.GetField(result, "status").String() + ": " + state.GetField(result, "message").String()
}

// watch returns every version of the collection from now on, so that none is missed between two polls.
func (o *orders) watch() *json.Decoder {
	o.t.Helper()
	kubectl, err := cluster.Built("bin/kubectl")
	if err != nil {
		o.t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(o.ctx, 2*patience)
	o.t.Cleanup(cancel)
	command := exec.CommandContext(ctx, kubectl, "--kubeconfig", kube.Kubeconfig(), "-n", o.ns, "get", "shcol/orders", "--watch", "-o", "json")
	out, err := command.StdoutPipe()
	if err == nil {
		err = command.Start()
	}
	if err != nil {
		o.t.Fatal(err)
	}
	o.t.Cleanup(func() { _ = command.Wait() }) // It is killed when the test ends.
	return json.NewDecoder(out)
}

// TestArgoHealth gives the health check the statuses that the API server and the operator write.
func TestArgoHealth(t *testing.T) {
	smallTests.join(t)
	o := newNamespace(t)
	o.kubectl("create", "configmap", "argocd-cm")
	o.kubectl("patch", "configmap", "argocd-cm", "--type=merge", "--patch-file=../../charts/argocd/health.yaml")
	script := o.field("configmap/argocd-cm", `.data.resource\.customizations\.health\.sharding\.etalon\.dev_ShardedCollection`)
	const unseen = "Progressing: The operator has not yet seen this spec"
	expectUnseen := func(command ...string) {
		t.Helper()
		if got := o.health(script, []byte(o.kubectl(append(command, "-o", "json")...))); got != unseen {
			o.t.Errorf("right after kubectl %v, the health is %q", command, got)
		}
	}
	expectUnseen("create", "--dry-run=server", "-f", "testdata/orders.yaml")

	o.kubectl("create", "service", "clusterip", "orders", "--tcp=80:8080")
	o.create(`{"spec": {"replicasPerShard": 1, "shardNum": 1, "router": {"replicas": 1}}}`)
	versions := o.watch()
	await := func(status, message string) {
		t.Helper()
		for got := unseen; got == unseen || !strings.HasPrefix(got, status+": ") || !strings.Contains(got, message); {
			var object json.RawMessage
			if err := versions.Decode(&object); err != nil {
				o.t.Fatalf("the health is %q, not %s with %q: %v", got, status, message, err)
			}
			got = o.health(script, object)
		}
	}
	await("Degraded", "Service orders already exists")
	o.kubectl("delete", "service/orders")
	await("Healthy", "")
	// The first pods may have become ready during the conflict, but the operator must wait for a new shard.
	o.patch(`{"spec": {"shardNum": 2}}`)
	await("Progressing", "orders-")
	await("Healthy", "")
	expectUnseen("patch", "shcol/orders", "--type=merge", "-p", `{"spec": {"paused": true}}`)
	await("Suspended", "")
	o.patch(`{"spec": {"paused": false}}`)
	await("Healthy", "")
}
