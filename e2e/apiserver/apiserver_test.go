// Package apiserver tries the operator's own client, informer and lease against a real API server, which goes away for a
// while in the middle.
package apiserver

import (
	"bufio"
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"etalon.dev/e2e/cluster"
)

// startAPIServer returns the top of the source tree and a cluster without nodes that ends with the test.
func startAPIServer(ctx context.Context, t *testing.T) (string, cluster.Cluster) {
	t.Helper()
	root, err := cluster.Root()
	if err != nil {
		t.Fatal(err)
	}
	kube, err := cluster.Start(ctx, cluster.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := kube.Close(); err != nil {
			t.Error(err)
		}
	})
	return root, kube
}

func TestClient(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), cluster.StartTimeout()+5*time.Minute)
	defer cancel()
	root, kube := startAPIServer(ctx, t)

	program := exec.CommandContext(ctx, filepath.Join(root, "build/dev/tests/apiserver/apiserver_test"), "--gtest_brief=1")
	program.Env = append(os.Environ(), "KUBECONFIG="+kube.Kubeconfig())
	program.Stderr = os.Stderr
	out, err := program.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := program.Start(); err != nil {
		t.Fatalf("%v: build the target apiserver_test first", err)
	}
	restarted := false
	for lines := bufio.NewScanner(out); lines.Scan(); {
		t.Log(lines.Text())
		if strings.TrimSpace(lines.Text()) != "changing" {
			continue
		}
		time.Sleep(2 * time.Second) // changes are under way
		if err := kube.StopAPIServer(ctx); err != nil {
			t.Error(err)
		}
		if err := kube.StartAPIServer(ctx); err != nil {
			t.Error(err)
		}
		restarted = true
	}
	if err := program.Wait(); err != nil {
		t.Error(err)
	}
	if !restarted {
		t.Error("the server was never away")
	}
}
