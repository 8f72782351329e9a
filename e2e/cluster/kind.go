package cluster

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
)

// kind runs each node as a container of Docker or Podman, by the tool of that name (sigs.k8s.io/kind).
// ETALON_E2E_KIND_IMAGE replaces its default node image.
type kind struct {
	dir    string
	routes []string // that this machine has to it
}

const (
	kindName  = "etalon-e2e"
	kindAudit = "/var/log/kubernetes/audit.log"
	manifests = "/etc/kubernetes/manifests"
)

// engine returns the command of the container engine, selected by the same variable as in kind.
func engine() string { return cmp.Or(os.Getenv("KIND_EXPERIMENTAL_PROVIDER"), "docker") }

// kindControlPlane is what the tests add to the control plane of examples/kind.yaml. It keeps an audit log, and notices a lost
// node after two missed heartbeats, well within the deadlines of the tests.
const kindControlPlane = `  extraMounts:
  - {hostPath: %s, containerPath: /etc/kubernetes/audit.yaml, readOnly: true}
  kubeadmConfigPatches:
  - |
    kind: ClusterConfiguration
    controllerManager:
      extraArgs:
        node-monitor-period: 1s
        node-monitor-grace-period: 20s
    apiServer:
      extraArgs:
        audit-policy-file: /etc/kubernetes/audit.yaml
        audit-log-path: ` + kindAudit + `
        audit-log-maxsize: "10000"
      extraVolumes:
      - {name: audit-policy, hostPath: /etc/kubernetes/audit.yaml, mountPath: /etc/kubernetes/audit.yaml, readOnly: true, pathType: File}
      - {name: audit-log, hostPath: /var/log/kubernetes, mountPath: /var/log/kubernetes, pathType: DirectoryOrCreate}
`

// kindConfig returns examples/kind.yaml with its first `workers` workers, and with kindControlPlane.
func kindConfig(workers int, auditPolicy string) (string, error) {
	root, err := Root()
	if err != nil {
		return "", err
	}
	example, err := os.ReadFile(filepath.Join(root, "examples/kind.yaml"))
	if err != nil {
		return "", err
	}
	const worker = "- role: worker\n"
	parts := strings.Split(string(example), worker)
	if len(parts) <= workers || !strings.HasSuffix(parts[0], "\n- role: control-plane\n") {
		return "", fmt.Errorf("examples/kind.yaml must list a plain control plane and then at least %d workers", workers)
	}
	parts[0] += fmt.Sprintf(kindControlPlane, auditPolicy)
	return strings.Join(parts[:1+workers], worker), nil
}

func startKind(ctx context.Context, options Options) (_ Cluster, err error) {
	dir, err := os.MkdirTemp("", "etalon-e2e-")
	if err != nil {
		return nil, err
	}
	k := &kind{dir: dir}
	if err := k.remove(); err != nil { // what a crashed run left
		return nil, errors.Join(err, os.RemoveAll(dir))
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, k.Close())
		}
	}()
	policy, err := conf.ReadFile("conf/audit.yaml")
	if err != nil {
		return nil, err
	}
	policyPath := filepath.Join(dir, "audit.yaml")
	if err := os.WriteFile(policyPath, policy, 0o644); err != nil {
		return nil, err
	}
	config, err := kindConfig(options.Nodes, policyPath)
	if err != nil {
		return nil, err
	}
	yaml := filepath.Join(dir, "kubeconfig.yaml")
	if err := do(ctx, config, "kind", "create", "cluster", "--name", kindName, "--config", "-", "--kubeconfig", yaml, "--wait", "5m",
		"--image="+os.Getenv("ETALON_E2E_KIND_IMAGE")); err != nil {
		return nil, err
	}
	kubectl, err := tool("kubectl")
	if err != nil {
		return nil, err
	}
	json, err := exec.CommandContext(ctx, kubectl, "--kubeconfig", yaml, "config", "view", "--raw", "-o", "json").Output()
	if err != nil {
		return nil, err
	}
	if err := os.WriteFile(k.Kubeconfig(), json, 0o600); err != nil {
		return nil, err
	}
	if options.Nodes == 0 {
		// kind removes this taint from the only node of a cluster, but pods must stay Pending.
		if _, err := Kubectl(ctx, k, "", "taint", "nodes", "--all", "--overwrite", "node-role.kubernetes.io/control-plane:NoSchedule"); err != nil {
			return nil, err
		}
	}
	// As on the bare nodes, claims may request more, although no volume grows.
	if _, err := Kubectl(ctx, k, "", "patch", "storageclass", "standard", "-p", `{"allowVolumeExpansion": true}`); err != nil {
		return nil, err
	}
	if err := k.route(ctx); err != nil {
		return nil, err
	}
	return k, k.LoadImages(ctx, options.Images...)
}

// route has this machine reach pods and services, as the bare nodes do. Services go by the control plane, which no test
// cuts off: its name is the first.
func (k *kind) route(ctx context.Context) error {
	nodes, err := Kubectl(ctx, k, "", "get", "nodes", "-o",
		`jsonpath={range .items[*]}{.spec.podCIDR} {.status.addresses[?(@.type=="InternalIP")].address}{"\n"}{end}`)
	if err != nil {
		return err
	}
	for i, node := range strings.Split(strings.TrimSpace(nodes), "\n") {
		pods, address, _ := strings.Cut(node, " ")
		to := []string{pods}
		if i == 0 {
			to = append(to, services)
		}
		for _, target := range to {
			if err := do(ctx, "", "ip", "route", "replace", target, "via", address); err != nil {
				return err
			}
			k.routes = append(k.routes, target)
		}
	}
	return nil
}

func (k *kind) Kubeconfig() string { return filepath.Join(k.dir, "kubeconfig") }

func (k *kind) LoadImages(ctx context.Context, archives ...string) error {
	for _, archive := range archives {
		if err := do(ctx, "", "kind", "load", "image-archive", archive, "--name", kindName); err != nil {
			return err
		}
	}
	return nil
}

func (k *kind) Kill(ctx context.Context, container Container) error {
	return do(ctx, "", engine(), "exec", container.Node, "ctr", "-n", "k8s.io", "tasks", "kill", "--signal=SIGKILL", container.ID)
}

func (k *kind) CutOff(ctx context.Context, node string) error { return dropPackets(ctx, node, "-I") }

func (k *kind) Reconnect(ctx context.Context, node string) error { return dropPackets(ctx, node, "-D") }

func (k *kind) StopDNS(ctx context.Context) error {
	if _, err := Kubectl(ctx, k, "", "-n", "kube-system", "scale", "deployment/coredns", "--replicas=0"); err != nil {
		return err
	}
	_, err := Kubectl(ctx, k, "", "-n", "kube-system", "delete", "pods", "-l", "k8s-app=kube-dns", "--timeout=2m")
	return err
}

func (k *kind) StartDNS(ctx context.Context) error {
	_, err := Kubectl(ctx, k, "", "-n", "kube-system", "scale", "deployment/coredns", "--replicas=2")
	return err
}

// dropPackets inserts (-I) or deletes (-D) the rules that isolate a node. Disconnecting it from Docker's network would remove its
// interface, and it might come back with another address and without its routes.
func dropPackets(ctx context.Context, node, action string) error {
	for _, rule := range [][2]string{{"PREROUTING", "-i"}, {"POSTROUTING", "-o"}} {
		if err := do(ctx, "", engine(), "exec", node, "iptables", "-w", "-t", "mangle", action, rule[0], rule[1], "eth0", "-j", "DROP"); err != nil {
			return err
		}
	}
	return nil
}

// The kubelet runs what it finds in the directory of manifests, and ends what is gone from it.
func (k *kind) moveAPIServer(ctx context.Context, from, to string) error {
	const name = "/kube-apiserver.yaml"
	return do(ctx, "", engine(), "exec", kindName+"-control-plane", "mv", from+name, to+name)
}

func (k *kind) StopAPIServer(ctx context.Context) error {
	if err := k.moveAPIServer(ctx, manifests, "/root"); err != nil {
		return err
	}
	return k.awaitAPI(ctx, false)
}

func (k *kind) StartAPIServer(ctx context.Context) error {
	if err := k.moveAPIServer(ctx, "/root", manifests); err != nil {
		return err
	}
	return k.awaitAPI(ctx, true)
}

func (k *kind) awaitAPI(ctx context.Context, ready bool) error {
	api, err := Dial(k)
	if err != nil {
		return err
	}
	for (api.Do(ctx, "GET", "/readyz", nil, nil) == nil) != ready {
		select {
		case <-ctx.Done():
			return fmt.Errorf("API server: %w", ctx.Err())
		case <-time.After(200 * time.Millisecond):
		}
	}
	return nil
}

func (k *kind) AuditLog(ctx context.Context) ([]byte, error) {
	return exec.CommandContext(ctx, engine(), "exec", kindName+"-control-plane", "cat", kindAudit).Output()
}

func (k *kind) nodeNetworks(ctx context.Context) ([]string, error) {
	nodes, err := Kubectl(ctx, k, "", "get", "nodes", "-o", "jsonpath={.items[*].metadata.name}")
	if err != nil {
		return nil, err
	}
	args := append([]string{"container", "inspect", "--format", "/proc/{{.State.Pid}}/ns/net"}, strings.Fields(nodes)...)
	paths, err := exec.CommandContext(ctx, engine(), args...).Output()
	return strings.Fields(string(paths)), err
}

func (k *kind) remove() error {
	out, err := exec.Command("kind", "delete", "cluster", "--name", kindName).CombinedOutput()
	if err != nil {
		return fmt.Errorf("kind delete cluster: %w: %s", err, strings.TrimSpace(string(bytes.TrimSpace(out))))
	}
	return nil
}

func (k *kind) Close() error {
	for _, route := range k.routes {
		_ = exec.Command("ip", "route", "del", route).Run() // gone with its network, perhaps
	}
	return errors.Join(k.remove(), os.RemoveAll(k.dir))
}
