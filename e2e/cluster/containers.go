package cluster

import (
	"context"
	"fmt"
	"net/url"
	"strings"
)

// Container identifies one run of a container. After a restart it has a new ID.
type Container struct {
	Node string
	ID   string // It is the ID in the node's containerd.
}

// RunningContainers returns the named container of each pod that matches the label selector and is not being deleted.
// It fails if there is no such pod, or if one of them does not report that container as running.
func RunningContainers(ctx context.Context, api *API, namespace, selector, name string) ([]Container, error) {
	var pods struct {
		Items []struct {
			Metadata struct{ DeletionTimestamp string }
			Spec     struct{ NodeName string }
			Status   struct {
				ContainerStatuses []struct {
					Name, ContainerID string
					State             struct{ Running *struct{} }
				}
			}
		}
	}
	if err := api.Do(ctx, "GET", "/api/v1/namespaces/"+namespace+"/pods?labelSelector="+url.QueryEscape(selector), nil, &pods); err != nil {
		return nil, err
	}
	var running []Container
	expected := 0
	for _, pod := range pods.Items {
		if pod.Metadata.DeletionTimestamp != "" {
			continue
		}
		expected++
		for _, status := range pod.Status.ContainerStatuses {
			if status.Name == name && status.State.Running != nil {
				running = append(running, Container{Node: pod.Spec.NodeName, ID: strings.TrimPrefix(status.ContainerID, "containerd://")})
			}
		}
	}
	if expected == 0 || len(running) != expected {
		return nil, fmt.Errorf("container %s runs in %d of %d pods with %s", name, len(running), expected, selector)
	}
	return running, nil
}
