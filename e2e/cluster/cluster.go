// Package cluster gives tests a Kubernetes that they may do anything to.
//
// ETALON_E2E_PROVIDER says where it comes from: "bare", the default, runs the programs of Kubernetes on this machine;
// "kind" is for machines with Docker.
package cluster

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
)

// Options say what a cluster has.
type Options struct {
	// Nodes are named by the provider; the n-th is in zone-n. Without any there are the API server and the controllers
	// alone: that starts in seconds, needs no rights, and pods stay Pending.
	Nodes int
	// Images are archives as images/make_image.py writes them.
	Images []string
}

// Cluster is a running Kubernetes with a default StorageClass that has volumes on every node.
// Everything that waits ends with its context.
type Cluster interface {
	// Kubeconfig is a file, in JSON, with the rights of an administrator.
	Kubeconfig() string
	// LoadImages brings images to every node. Pods must not pull them: imagePullPolicy Never or IfNotPresent.
	LoadImages(ctx context.Context, archives ...string) error
	// CutOff lets no packet from or to the node pass until Reconnect. Its pods go on, alone.
	CutOff(ctx context.Context, node string) error
	Reconnect(ctx context.Context, node string) error
	// Kill sends SIGKILL to the main process of a running container. It does not need the API server.
	Kill(ctx context.Context, container Container) error
	// StopAPIServer ends it without a word to anybody; the data stay.
	StopAPIServer(ctx context.Context) error
	StartAPIServer(ctx context.Context) error
	// StopDNS returns when the cluster's DNS server has ended. No name can be resolved until StartDNS.
	StopDNS(ctx context.Context) error
	StartDNS(ctx context.Context) error
	// AuditLog is what the API server noted of every write so far; Writes reads it.
	AuditLog(ctx context.Context) ([]byte, error)
	// Close ends the cluster and removes all that it made, volumes included.
	Close() error
	// nodeNetworks returns the paths of the nodes' network namespaces.
	nodeNetworks(ctx context.Context) ([]string, error)
}

// StartTimeout is the time to allow for Start, in addition to a test's own work.
func StartTimeout() time.Duration {
	if os.Getenv("ETALON_E2E_PROVIDER") == "kind" {
		return 20 * time.Minute // It may download its node image, and it copies each archive to each node.
	}
	return 5 * time.Minute
}

// Start brings up a cluster. When it fails, nothing is left of it.
func Start(ctx context.Context, options Options) (Cluster, error) {
	switch provider := os.Getenv("ETALON_E2E_PROVIDER"); provider {
	case "", "bare":
		return startBare(ctx, options)
	case "kind":
		return startKind(ctx, options)
	default:
		return nil, fmt.Errorf("ETALON_E2E_PROVIDER must be bare or kind, it is %q", provider)
	}
}

// Kubectl runs kubectl as an administrator, with a text as its standard input, and returns what it printed. The error
// holds what it said.
func Kubectl(ctx context.Context, c Cluster, input string, args ...string) (string, error) {
	for pause := 100 * time.Millisecond; ; pause *= 2 {
		out, err := administer(ctx, c, "kubectl", input, args)
		// `kubectl wait` fails instead of waiting while the conditions of a new CRD are still null.
		if err == nil || !strings.Contains(err.Error(), ".status.conditions accessor error: <nil>") || pause > 15*time.Second {
			return out, err
		}
		time.Sleep(pause)
	}
}

// Helm runs Helm 3, as Kubectl does.
func Helm(ctx context.Context, c Cluster, args ...string) (string, error) {
	return administer(ctx, c, "helm", "", args)
}

// Helm4 runs Helm 4.
func Helm4(ctx context.Context, c Cluster, args ...string) (string, error) {
	return administer(ctx, c, "helm4", "", args)
}

func administer(ctx context.Context, c Cluster, program, input string, args []string) (string, error) {
	path, err := tool(program)
	if err != nil {
		return "", err
	}
	command := exec.CommandContext(ctx, path, args...)
	// Garbage collection would take a third of the CPU time of these short-lived processes.
	command.Env = append(os.Environ(), "KUBECONFIG="+c.Kubeconfig(), "GOGC=off", "GOMEMLIMIT=256MiB")
	command.Stdin = strings.NewReader(input)
	var said bytes.Buffer
	command.Stderr = &said
	out, err := command.Output()
	if err != nil {
		err = fmt.Errorf("%s %s: %w: %s", program, strings.Join(args, " "), err, bytes.TrimSpace(said.Bytes()))
	}
	return string(out), err
}

// Root is the top of the source tree.
func Root() (string, error) {
	here, err := os.Getwd()
	for ; err == nil; here = filepath.Dir(here) {
		if _, missing := os.Stat(filepath.Join(here, "crds")); missing == nil {
			return here, nil
		}
		if here == filepath.Dir(here) {
			return "", fmt.Errorf("no source tree around the working directory")
		}
	}
	return "", err
}

// Python is the interpreter of build/venv, or that of the PATH if scripts/python.sh has not run. The PATH alone will not do,
// because sudo replaces it.
func Python() string {
	if root, err := Root(); err == nil {
		if python, err := exec.LookPath(filepath.Join(root, "build", "venv", "bin", "python3")); err == nil {
			return python
		}
	}
	return "python3"
}

// Built is the path of something that e2e/build makes.
func Built(name string) (string, error) {
	root, err := Root()
	if err != nil {
		return "", err
	}
	path := filepath.Join(root, "build", "e2e", name)
	if _, err := os.Stat(path); err != nil {
		return "", fmt.Errorf("%w: run e2e/build first", err)
	}
	return path, nil
}

func tool(name string) (string, error) { return Built(filepath.Join("bin", name)) }
