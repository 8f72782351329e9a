//go:build acceptance

package collection

import (
	"fmt"
	"path/filepath"
	"time"

	"etalon.dev/e2e/cluster"
)

// adjustableClock is a pod's settings with which setClocksAhead works. It needs createClockLibrary.
const adjustableClock = `{
	"env": [{"name": "LD_PRELOAD", "value": "/clock/preload.so"}, {"name": "ETALON_CLOCK_ERROR", "value": "/clock/error"}],
	"volumeMounts": [{"name": "clock", "mountPath": "/clock"}],
	"volumes": [{"name": "clock", "projected": {"sources": [
		{"configMap": {"name": "clock-library"}},
		{"downwardAPI": {"items": [{"path": "error", "fieldRef": {"fieldPath": "metadata.annotations['clock-error']"}}]}}]}}]}`

func (o *orders) sourcePath(path string) string {
	o.t.Helper()
	root, err := cluster.Root()
	if err != nil {
		o.t.Fatal(err)
	}
	return filepath.Join(root, path)
}

func (o *orders) createClockLibrary() {
	o.t.Helper()
	o.kubectl("create", "configmap", "clock-library", "--from-file=preload.so="+o.sourcePath("build/dev/tests/collection/libwrong_clock_preload.so"))
}

// setClocksAhead sets the wall clocks of a shard's replicas and of the routers. The kubelets apply that within seconds.
func (o *orders) setClocksAhead(shard string, ahead time.Duration) {
	o.t.Helper()
	for _, pods := range []string{"etalon.dev/shard=" + shard, routerLabel} {
		o.kubectl("annotate", "--overwrite", "pods", "-l", pods, fmt.Sprint("clock-error=", int(ahead.Seconds())))
	}
}
