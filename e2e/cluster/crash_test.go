package cluster

import (
	"bufio"
	"context"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"
)

// TestCrashed has another process start a cluster and die without a word. The next Start removes what it left.
func TestCrashed(t *testing.T) {
	const child = "ETALON_E2E_CRASH"
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	if os.Getenv(child) != "" {
		c, err := Start(ctx, Options{})
		if err != nil {
			t.Fatal(err)
		}
		os.Stdout.WriteString("\nin " + c.(*bare).dir + "\n")
		select {} // until it is killed
	}
	if provider := os.Getenv("ETALON_E2E_PROVIDER"); provider != "" && provider != "bare" {
		t.Skip("it tests the removal of the bare provider's processes, which kind does not have")
	}
	command := exec.CommandContext(ctx, os.Args[0], "-test.run=^TestCrashed$")
	command.Env = append(os.Environ(), child+"=1")
	output, err := command.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := command.Start(); err != nil {
		t.Fatal(err)
	}
	dir := ""
	for lines := bufio.NewScanner(output); dir == "" && lines.Scan(); {
		t.Log(lines.Text())
		if after, found := strings.CutPrefix(lines.Text(), "in "); found {
			dir = after
		}
	}
	_ = command.Process.Kill()
	_ = command.Wait()
	if dir == "" || len(processesOf(dir)) < 3 {
		t.Fatalf("the cluster in %q did not outlive its owner: processes %v", dir, processesOf(dir))
	}

	begun := time.Now()
	c, err := Start(ctx, Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	t.Logf("API server ready after %.1f s", time.Since(begun).Seconds())
	if left := processesOf(dir); len(left) > 0 {
		t.Errorf("processes %v still run", left)
	}
	if _, err := os.Stat(dir); !os.IsNotExist(err) {
		t.Errorf("%s: %v", dir, err)
	}
}
