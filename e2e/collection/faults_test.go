//go:build healing

package collection

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"
)

func init() {
	patience = 15 * time.Minute // The operator gives a storage driver ten minutes, and most alerts wait as long.
	imageNames = slices.DeleteFunc(imageNames, func(name string) bool { return strings.HasSuffix(name, "-next") })
}

const (
	mebibyte     = 1 << 20
	operatorPods = "app.kubernetes.io/component=operator"
	firingAlerts = `count by (alertname) (ALERTS{alertstate="firing"})`

	scrapeInterval = 15 * time.Second // The alerts must work at an interval that people use.
)

// smallVolumes returns the fields of spec.storage for volumes of 256Mi with the given autoGrow.
func (p *pool) smallVolumes(expandable bool, autoGrow string) string {
	p.t.Helper()
	class := fmt.Sprint(p.ns, "-", time.Now().Unix())
	p.must(p.machines.ProvideVolumes(p.ctx, class, expandable))
	return fmt.Sprintf(`"dataVolumeClaim": {"storageClassName": %q, "resources": {"requests": {"storage": "256Mi"}}},
		"diskReserve": "16Mi", "autoGrow": %s,`, class, autoGrow)
}

func (p *pool) usage(volume string) (used, capacity int64) {
	p.t.Helper()
	var stat syscall.Statfs_t
	p.must(syscall.Statfs(volume, &stat))
	return int64(stat.Blocks-stat.Bavail) * stat.Bsize, int64(stat.Blocks) * stat.Bsize
}

// fill leaves less than the reserve free on a volume, and returns the file that takes the rest.
func (p *pool) fill(volume string) string {
	p.t.Helper()
	ballast, err := os.Create(filepath.Join(volume, "ballast"))
	p.must(err)
	defer ballast.Close()
	used, capacity := p.usage(volume)
	p.must(syscall.Fallocate(int(ballast.Fd()), 0, 0, capacity-used-8*mebibyte))
	return ballast.Name()
}

func (p *pool) volumeSize() string {
	p.t.Helper()
	return p.field("shcol/orders", ".status.volumeSize")
}

func (p *pool) storages() []string {
	p.t.Helper()
	return strings.Fields(p.kubectl("get", "pods", "-l", "app.kubernetes.io/component=storage", "-o", "jsonpath={.items[*].metadata.name}"))
}

// killOperator sends SIGKILL to its containers. It also deletes the pods, whose restarts would otherwise back off for minutes.
func (p *pool) killOperator() {
	p.t.Helper()
	p.kill(p.runningContainers("etalon-system", operatorPods, "operator"))
	p.deleteOperatorPods()
}

func (p *pool) deleteOperatorPods() {
	p.t.Helper()
	p.kubectl("-n", "etalon-system", "delete", "pods", "-l", operatorPods, "--force", "--grace-period=0")
}
