package cluster

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
)

// The network of the nodes: a bridge on this machine, and for each node a namespace with one end of a cable, whose other
// end, named after the node, is in the bridge. Pods are routed, so this machine reaches them, and services too.
const (
	bridge        = "etalon-e2e"
	nowhere       = "etalon-nowhere" // a bridge that is never up
	bridgeAddress = "10.99.0.1"
	nodePrefix    = "etalon-node-"
	maxNodes      = 99 // A node that was removed still counts.
)

func nodeName(i int) string    { return fmt.Sprint(nodePrefix, i) }
func nodeAddress(i int) string { return fmt.Sprintf("10.99.0.%d", 10+i) }
func podRange(i int) string    { return fmt.Sprintf("10.244.%d.0/24", i) }

func makeNetwork(ctx context.Context, nodes int) error {
	bridges := fmt.Sprintf("link add %s type bridge\nlink add %[2]s type bridge\naddr add %[3]s/24 dev %[2]s\nlink set %[2]s up\n",
		nowhere, bridge, bridgeAddress)
	if err := do(ctx, bridges, "ip", "-batch", "-"); err != nil {
		return err
	}
	for i := 1; i <= nodes; i++ {
		if err := plugIn(ctx, i); err != nil {
			return err
		}
	}
	return do(ctx, "", "ip", "route", "add", services, "via", nodeAddress(1))
}

// plugIn makes the network of a node, and the routes between it and the nodes with lower numbers.
func plugIn(ctx context.Context, i int) error {
	if i > maxNodes {
		return fmt.Errorf("at most %d nodes are possible", maxNodes)
	}
	route := func(to int) string { return fmt.Sprintf("route add %s via %s\n", podRange(to), nodeAddress(to)) }
	here := fmt.Sprintf("netns add %s\nlink add %[1]s type veth peer name eth0 netns %[1]s\nlink set %[1]s master %s up\n", nodeName(i), bridge)
	if err := do(ctx, here+route(i), "ip", "-batch", "-"); err != nil {
		return err
	}
	there := fmt.Sprintf("link set lo up\naddr add %s/24 dev eth0\nlink set eth0 up\nroute add default via %s\n", nodeAddress(i), bridgeAddress)
	for other := 1; other < i; other++ {
		there += route(other)
		if err := do(ctx, route(i), "ip", "-n", nodeName(other), "-batch", "-"); err != nil {
			return err
		}
	}
	if err := do(ctx, there, "ip", "-n", nodeName(i), "-batch", "-"); err != nil {
		return err
	}
	return do(ctx, "", inside(i, "sh", "-c", "echo 1 >/proc/sys/net/ipv4/ip_forward")...)
}

// inside runs a command in the network of a node. `ip netns exec` would also give it another /sys, without control groups.
func inside(i int, command ...string) []string {
	return append([]string{"nsenter", "--net=/run/netns/" + nodeName(i)}, command...)
}

func (b *bare) nodeNetworks(context.Context) (paths []string, _ error) {
	for _, n := range b.allNodes() {
		paths = append(paths, "/run/netns/"+n.name())
	}
	return paths, nil
}

func removeNetwork() {
	namespaces, _ := filepath.Glob("/run/netns/" + nodePrefix + "*")
	for _, path := range namespaces {
		// What is not there needs no removing. The cable first: a namespace is taken down later than its name.
		_ = exec.Command("ip", "link", "del", filepath.Base(path)).Run()
		_ = exec.Command("ip", "netns", "del", filepath.Base(path)).Run()
	}
	_ = exec.Command("ip", "link", "del", bridge).Run()
	_ = exec.Command("ip", "link", "del", nowhere).Run()
}

// CutOff plugs the cable into a bridge that drops everything: it stays up, so neither side is told.
func (b *bare) CutOff(ctx context.Context, node string) error {
	if err := do(ctx, "", "ip", "link", "set", node, "master", nowhere); err != nil {
		return err
	}
	return b.routeServices(ctx, node)
}

func (b *bare) Reconnect(ctx context.Context, node string) error {
	return do(ctx, "", "ip", "link", "set", node, "master", bridge)
}

func (b *bare) StopDNS(context.Context) error { return b.named("coredns").kill() }

func (b *bare) StartDNS(context.Context) error {
	_, err := b.again(b.named("coredns"))
	return err
}

// routeServices has this machine reach services by a node other than the one that is cut off.
func (b *bare) routeServices(ctx context.Context, not string) error {
	for _, n := range b.allNodes() {
		if nodeName(n.number) != not {
			return do(ctx, "", "ip", "route", "replace", services, "via", nodeAddress(n.number))
		}
	}
	return nil
}
