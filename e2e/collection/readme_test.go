package collection

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"syscall"
	"testing"
	"time"

	"etalon.dev/e2e/cluster"
)

var (
	readmeCommands = regexp.MustCompile("(?s)<!-- test: readme-kubernetes -->\n```sh\n(.*?)```")
	// The record that was read back, and then the collection with four shards.
	readmeOutput = regexp.MustCompile(`(?ms)^\{"amount": 10\}$.*^orders +True +4/4 +2 +3000 `)
)

// TestReadme runs the README's Kubernetes commands as one block, the way a reader pastes them.
func TestReadme(t *testing.T) {
	root, err := cluster.Root()
	if err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(filepath.Join(root, "README.md"))
	if err != nil {
		t.Fatal(err)
	}
	commands := readmeCommands.FindSubmatch(text)
	if commands == nil {
		t.Fatal("the README has no block marked readme-kubernetes")
	}
	o := newNamespace(t)
	dir := t.TempDir()
	if err := os.Symlink(filepath.Join(root, "examples"), filepath.Join(dir, "examples")); err != nil {
		o.t.Fatal(err)
	}
	config, err := os.ReadFile(kube.Kubeconfig())
	if err != nil {
		o.t.Fatal(err)
	}
	kubeconfig := filepath.Join(dir, "kubeconfig")
	if err := os.WriteFile(kubeconfig, config, 0o600); err != nil {
		o.t.Fatal(err)
	}

	// The block waits twice for up to five minutes.
	ctx, cancel := context.WithTimeout(o.ctx, 11*time.Minute)
	defer cancel()
	shell := exec.CommandContext(ctx, "bash", "-e", "-c",
		"kubectl config set-context --current --namespace="+o.ns+"\n"+string(commands[1]))
	shell.Dir = dir
	shell.Env = append(os.Environ(), "KUBECONFIG="+kubeconfig, "TMPDIR="+dir,
		"PATH="+filepath.Join(root, "build/e2e/bin")+":"+filepath.Join(root, "build/dev/bin")+":"+os.Getenv("PATH"))
	// If a command fails, the port-forward outlives the shell. It is killed with the shell's process group.
	shell.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	shell.WaitDelay = 10 * time.Second
	out, err := shell.CombinedOutput()
	if shell.Process != nil {
		_ = syscall.Kill(-shell.Process.Pid, syscall.SIGKILL)
	}
	if err != nil || !readmeOutput.Match(out) {
		o.t.Fatalf("the README's commands: %v\n%s", err, out)
	}
}
