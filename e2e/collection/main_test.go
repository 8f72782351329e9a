package collection

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"etalon.dev/e2e/cluster"
)

// One cluster with the operator for all tests; each has a namespace of its own.
var (
	kube    cluster.Cluster
	kubeAPI *cluster.API
)

// What the cluster starts with. The upgrade test replaces both.
var (
	installFile = "charts/install.yaml"
	imageNames  = []string{"etalon-operator", "etalon-storage", "etalon-router", "etalon-sidecar", "etalonctl",
		"etalon-operator-next", "etalon-storage-next", "prometheus", "application", "pause"}
)

func installOperator(ctx context.Context, file string) error {
	if _, err := cluster.Kubectl(ctx, kube, "", "apply", "-f", file); err != nil {
		return err
	}
	_, err := cluster.Kubectl(ctx, kube, "", "-n", "etalon-system", "rollout", "status", "deployment/etalon-operator", "--timeout=2m")
	if err != nil {
		// The timeout does not say why, and the events are gone with the cluster.
		warnings, unknown := cluster.Kubectl(ctx, kube, "", "get", "events", "--all-namespaces", "--field-selector=type=Warning",
			"--output=custom-columns=:involvedObject.name,:reason,:message", "--no-headers")
		return errors.Join(fmt.Errorf("%w\n%s", err, warnings), unknown)
	}
	return nil
}

func TestMain(m *testing.M) {
	code, err := run(m)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		code = 1
	}
	os.Exit(code)
}

func run(m *testing.M) (code int, err error) {
	if err := liftParallelLimit(); err != nil {
		return 1, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), cluster.StartTimeout()+5*time.Minute)
	defer cancel()
	root, err := cluster.Root()
	if err != nil {
		return 1, err
	}
	var images []string
	for _, name := range imageNames {
		image, err := cluster.Built("images/" + name + ".tar")
		if err != nil {
			return 1, err
		}
		mebibytes := int64(60)
		if name == "etalonctl" {
			mebibytes = 100 // It also contains rclone.
		}
		if info, err := os.Stat(image); err != nil || info.Size() > mebibytes<<20 {
			return 1, fmt.Errorf("%s has to be there, with less than %d MiB: %v", image, mebibytes, err)
		}
		images = append(images, image)
	}
	kube, err = cluster.Start(ctx, cluster.Options{Nodes: 3, Images: images})
	if err != nil {
		return 1, err
	}
	defer func() {
		if closed := kube.Close(); err == nil {
			err = closed
		}
	}()
	if kubeAPI, err = cluster.Dial(kube); err != nil {
		return 1, err
	}
	if err = installOperator(ctx, filepath.Join(root, installFile)); err != nil {
		return 1, err
	}
	begun := time.Now()
	if code = m.Run(); code != 0 {
		return code, nil
	}
	// In all that time the operator never wrote what belongs to people.
	ctx, cancel = context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	writes, err := cluster.Writes(ctx, kube, begun, func(w cluster.Write) bool {
		return strings.HasPrefix(w.Agent, "etalon") && w.Resource == "shardedcollections" &&
			bytes.Contains(w.Body, []byte(`"spec"`))
	})
	if len(writes) > 0 {
		err = fmt.Errorf("the operator wrote a spec: %v", writes[0])
	}
	return 0, err
}
