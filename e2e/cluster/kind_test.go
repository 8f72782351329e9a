package cluster

import (
	"fmt"
	"strings"
	"testing"
)

// TestKindConfig notices a change to examples/kind.yaml that would break the provider. It does not run kind.
func TestKindConfig(t *testing.T) {
	for workers := range 4 {
		config, err := kindConfig(workers, "/policy.yaml")
		if err != nil {
			t.Fatal(err)
		}
		nodes := strings.Split(config, "\n- role: ")[1:]
		if len(nodes) != 1+workers || !strings.HasPrefix(nodes[0], "control-plane\n") || !strings.Contains(nodes[0], "/policy.yaml") {
			t.Fatalf("want a control plane with the audit policy, and %d workers:\n%s", workers, config)
		}
		for i, node := range nodes[1:] {
			if zone := fmt.Sprintf("topology.kubernetes.io/zone: zone-%d", i+1); !strings.Contains(node, zone) {
				t.Errorf("worker %d lacks the label %s:\n%s", i+1, zone, config)
			}
		}
	}
	if _, err := kindConfig(4, "/policy.yaml"); err == nil {
		t.Error("a request for more workers than the example has was accepted")
	}
}
