package cluster

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// TestNodes goes through what other tests rely on, and then looks for traces.
func TestNodes(t *testing.T) {
	before := traces(t)
	toolbox, err := Built("images/toolbox.tar")
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), StartTimeout()+5*time.Minute)
	defer cancel()
	begun := time.Now()
	c, err := Start(ctx, Options{Nodes: 3, Images: []string{toolbox}})
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("three nodes were ready after %.1f s", time.Since(begun).Seconds())
	defer func() {
		begun := time.Now()
		if err := c.Close(); err != nil {
			t.Fatal(err)
		}
		t.Logf("gone after %.1f s", time.Since(begun).Seconds())
		if _, ok := c.(*bare); !ok {
			return // kind keeps its Docker network, with a bridge and a route.
		}
		for _, trace := range traces(t) {
			if !slices.Contains(before, trace) && trace != "mount /run/netns" { // which `ip` makes once for all
				t.Errorf("left behind: %s", trace)
			}
		}
	}()
	kubectl := func(args ...string) string {
		t.Helper()
		out, err := Kubectl(ctx, c, "", args...)
		if err != nil {
			t.Fatal(err)
		}
		return strings.TrimSpace(out)
	}
	eventually := func(what string, ready func() error) {
		t.Helper()
		begun := time.Now()
		objection := ready()
		for ; objection != nil; objection = ready() {
			if time.Since(begun) > time.Minute {
				t.Fatalf("%s: %v", what, objection)
			}
			time.Sleep(100 * time.Millisecond)
		}
		t.Logf("%s after %.1f s", what, time.Since(begun).Seconds())
	}
	applied := time.Now()
	kubectl("apply", "-f", "testdata/web.yaml")
	kubectl("rollout", "status", "statefulset/web", "--timeout=2m")
	t.Logf("pods with volumes were ready after %.1f s", time.Since(applied).Seconds())

	pods := strings.Fields(kubectl("get", "pods", "-l", "app=web", "-o", `jsonpath={range .items[*]}{.spec.nodeName} {.status.podIP} {end}`))
	if len(pods) != 6 || pods[0] == pods[2] || pods[0] == pods[4] || pods[2] == pods[4] {
		t.Fatalf("pods are not each on a node of its own: %v", pods)
	}
	zones := strings.Fields(kubectl("get", "nodes", "-o", `jsonpath={.items[*].metadata.labels.topology\.kubernetes\.io/zone}`))
	if slices.Sort(zones); !slices.Equal(zones, []string{"zone-1", "zone-2", "zone-3"}) {
		t.Errorf("zones are %v", zones)
	}
	// fetch asks from within a pod. Not by wget: Debian's crashes.
	fetch := func(host, port string) (string, error) {
		ask := fmt.Sprintf(`printf "GET /name HTTP/1.0\r\n\r\n" | busybox nc -w 2 %s %s`, host, port)
		out, err := Kubectl(ctx, c, "", "exec", "web-0", "--", "sh", "-c", ask)
		_, body, _ := strings.Cut(out, "\r\n\r\n")
		return strings.TrimSpace(body), err
	}
	eventually("the names of a pod and of a service lead to pods", func() error {
		if got, err := fetch("web-2.web.default.svc.cluster.local", "8080"); got != "web-2" {
			return fmt.Errorf("the first leads to %q, %v", got, err)
		}
		if got, err := fetch("front", "80"); !strings.HasPrefix(got, "web-") {
			return fmt.Errorf("the second leads to %q, %v", got, err)
		}
		return nil
	})

	far := pods[4]
	if err := c.CutOff(ctx, far); err != nil {
		t.Fatal(err)
	}
	eventually("a node that is cut off is not ready", func() error {
		status := kubectl("get", "node", far, "-o", `jsonpath={.status.conditions[?(@.type=="Ready")].status}`)
		if status == "True" {
			return fmt.Errorf("it is")
		}
		return nil
	})
	if got, _ := fetch(pods[5], "8080"); got != "" {
		t.Errorf("a pod of a node that is cut off answers %q", got)
	}
	if err := c.Reconnect(ctx, far); err != nil {
		t.Fatal(err)
	}
	eventually("back again", func() error {
		kubectl("wait", "--for=condition=Ready", "node/"+far, "--timeout=1m")
		if got, err := fetch(pods[5], "8080"); got == "" {
			return fmt.Errorf("no answer from a pod there: %v", err)
		}
		return nil
	})

	for _, address := range []string{pods[5] + ":8080", kubectl("get", "service", "front", "-o", "jsonpath={.spec.clusterIP}")} {
		if got, err := get(ctx, "http://"+address+"/name"); !strings.HasPrefix(got, "web-") {
			t.Errorf("from this machine %s leads to %q, %v", address, got, err)
		}
	}

	api, err := Dial(c)
	if err != nil {
		t.Fatal(err)
	}
	containers, err := RunningContainers(ctx, api, "default", "statefulset.kubernetes.io/pod-name=web-0", "web")
	if err != nil {
		t.Fatal(err)
	}
	if err := c.Kill(ctx, containers[0]); err != nil {
		t.Fatal(err)
	}
	eventually("only the killed container restarts", func() error {
		got := kubectl("get", "pods", "-l", "app=web", "-o", "jsonpath={.items[*].status.containerStatuses[0].restartCount}")
		if got != "1 0 0" {
			return fmt.Errorf("the restart counts are %s", got)
		}
		return nil
	})

	if err := c.StopAPIServer(ctx); err != nil {
		t.Fatal(err)
	}
	if _, err := Kubectl(ctx, c, "", "get", "nodes"); err == nil {
		t.Error("a stopped API server answers")
	}
	if err := c.StartAPIServer(ctx); err != nil {
		t.Fatal(err)
	}
	writes, err := Writes(ctx, c, applied, func(w Write) bool { return w.Resource == "statefulsets" })
	if err != nil || len(writes) != 1 || writes[0].Verb != "create" || writes[0].Name != "web" || !strings.HasPrefix(writes[0].Agent, "kubectl") {
		t.Errorf("writes to StatefulSets are %v, %v", writes, err)
	}
}

func get(ctx context.Context, url string) (string, error) {
	request, err := http.NewRequestWithContext(ctx, "GET", url, nil)
	if err != nil {
		return "", err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	return string(text), err
}

// traces lists what a cluster could leave on this machine.
func traces(t *testing.T) []string {
	t.Helper()
	var found []string
	for _, command := range []string{"ip -o link show", "ip route show", "ip netns list", "cat /proc/self/mountinfo"} {
		out, err := exec.Command("sh", "-c", command).Output()
		if err != nil {
			t.Fatal(err)
		}
		for line := range strings.Lines(string(out)) {
			fields := strings.Fields(line)
			switch {
			case strings.HasPrefix(command, "cat"):
				line = "mount " + fields[4]
			case strings.HasPrefix(command, "ip -o"):
				line = "link " + fields[1]
			}
			found = append(found, strings.TrimSpace(line))
		}
	}
	for _, dir := range []string{
		"/run/containerd", "/var/lib/containerd", "/opt/containerd", "/var/log/pods", "/var/log/containers", "/var/lib/kubelet",
		"/var/lib/cni", "/etc/cni", "/run/netns", "/usr/libexec/kubernetes", "/var/tmp/etalon-e2e-0/" + nodesDir,
	} {
		_ = filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
			if err == nil && !entry.IsDir() {
				found = append(found, path)
			}
			return nil
		})
	}
	groups, err := filepath.Glob("/sys/fs/cgroup/*/*/cgroup.procs")
	if err != nil {
		t.Fatal(err)
	}
	processes, err := filepath.Glob("/proc/[0-9]*/environ")
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range processes {
		if text, err := os.ReadFile(path); err == nil && strings.Contains(string(text), marker+"=/var/tmp/etalon-e2e-0/"+nodesDir) {
			found = append(found, path)
		}
	}
	return append(found, groups...)
}
