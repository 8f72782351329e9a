//go:build tutorial

package collection

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"etalon.dev/e2e/cluster"
)

var bankSummary = regexp.MustCompile(`^[1-9]\d* transfers, total 20000\n$`)

func init() {
	imageNames = []string{"etalon-operator", "etalon-storage", "etalon-router", "etalon-sidecar"}
}

// TestTutorial follows the tutorial's section on Kubernetes, once with each program. The programs run on this machine, with a
// copy of the teller's Secret.
func TestTutorial(t *testing.T) {
	root, err := cluster.Root()
	if err != nil {
		t.Fatal(err)
	}
	for name, program := range map[string][]string{
		"go":     {filepath.Join(root, "build/e2e/bin/bank")},
		"python": {cluster.Python(), "-B", filepath.Join(root, "examples/bank/python/bank.py")},
	} {
		t.Run(name, func(t *testing.T) {
			o := newNamespaceNamed(t, "tutorial-"+name)
			o.runBlock(root, "docs/start/first-application.md", "kubernetes", "examples/bank")
			environment := append(os.Environ(), "ETALON_SECRET_DIR="+o.copySecret("bank-user-teller"),
				"PYTHONPATH="+filepath.Join(root, "clients/python/src"))
			arguments := append(program[1:], o.field("service/bank", ".spec.clusterIP")+":7100", "20")

			o.runBlock(root, "docs/start/first-application.md", "kubernetes-scale", "examples/bank")
			o.eventually("four shards are ready", func() bool {
				bank := exec.CommandContext(o.ctx, program[0], arguments...)
				bank.Env = environment
				out, err := bank.CombinedOutput()
				if err != nil || !bankSummary.Match(out) {
					o.t.Fatalf("the bank: %v\n%s", err, out)
				}
				t.Log(strings.TrimSpace(string(out)))
				return o.field("shcol/bank", ".status.readyShards") == "4" &&
					o.field("shcol/bank", `.status.conditions[?(@.type=="Ready")].status`) == "True"
			})
			if buckets := o.field("shcol/bank", ".status.shards[*].buckets"); buckets != "100 100 100 100" {
				o.t.Errorf("the shards have %s buckets", buckets)
			}
		})
	}
}
