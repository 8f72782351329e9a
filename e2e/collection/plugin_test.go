package collection

import (
	"bufio"
	"bytes"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"etalon.dev/e2e/cluster"
)

// plugin prepares `kubectl etalon -n NAMESPACE ARGS...`.
func (o *orders) plugin(args ...string) *exec.Cmd {
	o.t.Helper()
	root, err := cluster.Root()
	if err != nil {
		o.t.Fatal(err)
	}
	bin := filepath.Join(root, "build/e2e/bin")
	path := []string{filepath.Join(root, "ctl"), filepath.Join(root, "build/dev/bin"), bin, os.Getenv("PATH")}
	command := exec.CommandContext(o.ctx, filepath.Join(bin, "kubectl"), append([]string{"etalon", "-n", o.ns}, args...)...)
	command.Env = append(os.Environ(), "KUBECONFIG="+kube.Kubeconfig(), "PATH="+strings.Join(path, ":"))
	return command
}

func (o *orders) expectPlugin(code int, text string, args ...string) {
	o.t.Helper()
	command := o.plugin(args...)
	out, err := command.CombinedOutput()
	if command.ProcessState.ExitCode() != code || !strings.Contains(string(out), text) {
		o.t.Errorf("kubectl etalon %v: %v, want exit code %d and %q in:\n%s", args, err, code, text, out)
	}
}

// pluginRun is a command that runs in the background.
type pluginRun struct {
	o       *orders
	command *exec.Cmd
	in      io.WriteCloser
	out     *bufio.Reader
	errors  bytes.Buffer
}

func (o *orders) startPlugin(args ...string) *pluginRun {
	o.t.Helper()
	r := &pluginRun{o: o, command: o.plugin(append([]string{"orders"}, args...)...)}
	r.command.Stderr = &r.errors
	in, inErr := r.command.StdinPipe()
	out, outErr := r.command.StdoutPipe()
	if err := errors.Join(inErr, outErr, r.command.Start()); err != nil {
		o.t.Fatal(err)
	}
	r.in, r.out = in, bufio.NewReader(out)
	deadline := time.AfterFunc(2*patience, func() { _ = r.command.Process.Kill() })
	o.t.Cleanup(func() { deadline.Stop() })
	return r
}

// finish waits for a successful exit and returns the output that has not been read.
func (r *pluginRun) finish() string {
	r.o.t.Helper()
	out, readErr := io.ReadAll(r.out)
	if err := errors.Join(readErr, r.command.Wait()); err != nil {
		r.o.t.Fatalf("%v: %v\n%s", r.command.Args, err, &r.errors)
	}
	return string(out)
}

type watchFrame struct {
	Shards                 []struct{ Buckets int }
	BucketsLeft, BytesLeft int
}

func (r *pluginRun) awaitFrame(what string, met func(watchFrame) bool) {
	r.o.t.Helper()
	for {
		var frame watchFrame
		line, err := r.out.ReadBytes('\n')
		if err = errors.Join(err, json.Unmarshal(line, &frame)); err != nil {
			r.o.t.Fatalf("status --watch did not show %s: %v\n%s%s", what, err, line, r.finish())
		}
		if met(frame) {
			r.o.t.Logf("%s: %.400s", what, line)
			return
		}
	}
}

// pluginDocument has a random note, because transfers are compressed and must take some time.
func pluginDocument(n int) string {
	note := make([]byte, 200)
	_, _ = rand.Read(note)
	return fmt.Sprintf(`{"customer_id": "c%d", "note": "%x"}`+"\n", n, note)
}

// feed writes documents until the returned function is called, which returns their number.
func (r *pluginRun) feed() func() int {
	stop, count := make(chan struct{}), make(chan int, 1)
	go func() {
		pace := time.NewTicker(10 * time.Millisecond)
		defer pace.Stop()
		for n := 1; ; n++ {
			_, _ = io.WriteString(r.in, pluginDocument(n)) // finish reports why the command has ended
			select {
			case <-pace.C:
				continue
			case <-stop:
			case <-r.o.ctx.Done():
			}
			_ = r.in.Close()
			count <- n
			return
		}
	}()
	return func() int { close(stop); return <-count }
}

func TestPlugin(t *testing.T) {
	reshardingTests.join(t)
	begun := time.Now()
	o := newOrders(t, `{"spec": {"shardNum": 1, "replicasPerShard": 1, "router": {"replicas": 1},
		"resharding": {"strategy": "Weights"}, "rebalancing": {"maxTransferBytesPerSecond": "64Ki"}}}`)
	for _, text := range []string{"shard-0  300 buckets", "300 of 300 buckets writable", "Ready                True"} {
		o.expectPlugin(0, text, "orders", "status")
	}
	o.expectPlugin(0, "1 -> 2 shards: 150 of 300 buckets move", "orders", "plan", "--shard-num", "2")
	o.expectPlugin(3, "does not exist", "orders", "get", "accounts", "nobody", "nothing")
	o.expectPlugin(1, `"other" not found`, "other", "status")
	o.expectPlugin(1, "elsewhere", "--context", "elsewhere", "orders", "status")
	o.checkPluginPermissions()
	o.checkPluginDuringScaling()

	created, err := cluster.Writes(o.ctx, kube, begun, func(w cluster.Write) bool {
		return w.Namespace == o.ns && w.Verb == "create" && w.Resource == "pods" && strings.HasPrefix(w.Agent, "kubectl")
	})
	if err != nil || len(created) > 0 {
		o.t.Errorf("pods that the plugin created: %v, %v", created, err)
	}
}

// checkPluginPermissions runs the plugin as a user who has only the documented permissions.
func (o *orders) checkPluginPermissions() {
	config := filepath.Join(o.t.TempDir(), "kubeconfig")
	if err := os.WriteFile(config, []byte(o.kubectl("config", "view", "--flatten", "--minify")), 0o600); err != nil {
		o.t.Fatal(err)
	}
	user := o.kubectl("config", "view", "--minify", "-o", "jsonpath={.users[0].name}")
	o.kubectl("--kubeconfig", config, "config", "set", "users."+user+".act-as", "ada")
	grant := func(role, verb, resource string) {
		o.kubectl("create", "role", role, "--verb", verb, "--resource", resource)
		o.kubectl("create", "rolebinding", role, "--role", role, "--user", "ada")
	}
	expect := func(text string, args ...string) {
		o.eventually(fmt.Sprintf("%v prints %q", args, text), func() bool { // a new role takes a moment to apply
			out, _ := o.tryCtl(append([]string{"--kubeconfig", config}, args...)...)
			return strings.Contains(out, text)
		})
	}
	grant("read", "get", "pods,shardedcollections.sharding.etalon.dev")
	grant("list", "list", "pods")
	expect("pods/portforward", "shards")
	o.expectPlugin(1, "pods/portforward", "--kubeconfig", config, "orders", "get", "accounts", "nobody", "nothing")
	grant("forward", "create", "pods/portforward")
	expect("orders-shard-0-0", "shards")
	grant("scale", "patch", "shardedcollections.sharding.etalon.dev/scale")
	expect("Set shardNum to 1", "scale", "1")
}

// checkPluginDuringScaling keeps an import, an export and a watch running while scaling replaces the router.
func (o *orders) checkPluginDuringScaling() {
	const customers = 3000
	load := o.startPlugin("import", "-", "--space", "customers", "--key-field", "customer_id")
	for n := range customers {
		_, _ = io.WriteString(load.in, pluginDocument(n))
	}
	_ = load.in.Close()
	load.finish()

	// The export does not fit into its pipe, so it stalls after the first pages.
	export := o.startPlugin("export", "--space", "customers")
	if _, err := export.out.Peek(1); err != nil {
		o.t.Fatalf("the export printed nothing: %v%s", err, export.finish())
	}
	stream := o.startPlugin("import", "-", "--space", "accounts", "--key-field", "customer_id")
	stopFeeding := stream.feed()
	o.eventually("the import has begun", func() bool {
		_, err := o.tryCtl("get", "accounts", "c1", "c1")
		return err == nil
	})
	watch := o.startPlugin("status", "--watch", "-o", "json")
	watch.awaitFrame("one shard", func(f watchFrame) bool { return len(f.Shards) == 1 && f.Shards[0].Buckets == 300 })

	routers := func() string {
		return o.kubectl("get", "pods", "-l", "app.kubernetes.io/component=router", "-o", "name")
	}
	oldRouter := routers()
	o.ctl("scale", "2")
	watch.awaitFrame("work left", func(f watchFrame) bool { return f.BucketsLeft > 0 && f.BytesLeft > 0 })
	watch.awaitFrame("two even shards", func(f watchFrame) bool { return len(f.Shards) == 2 && f.Shards[1].Buckets == 150 })
	if err := watch.command.Process.Signal(os.Interrupt); err != nil {
		o.t.Fatal(err)
	}
	watch.finish()
	o.eventually("the old router is gone", func() bool { return !strings.Contains(routers(), oldRouter) })

	accounts := stopFeeding()
	if out := stream.finish(); out != fmt.Sprintf("Imported %d records.\n", accounts) {
		o.t.Errorf("the import of %d records printed %q", accounts, out)
	}
	if lines := strings.Count(export.finish(), "\n"); lines != customers {
		o.t.Errorf("the export has %d records of %d", lines, customers)
	}
	if lines := strings.Count(o.startPlugin("export", "--space", "accounts").finish(), "\n"); lines != accounts {
		o.t.Errorf("%d of %d imported records are stored", lines, accounts)
	}
}
