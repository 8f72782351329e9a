package cluster

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os/exec"
	"strings"
	"sync"
	"sync/atomic"
)

// A Capture searches the packets of some pods for a text. It stores nothing.
type Capture struct {
	size, matches atomic.Int64
	cancel        context.CancelFunc
	readers       sync.WaitGroup
}

// StartCapture begins to search the TCP packets on one port that the pods with these addresses send or receive.
func StartCapture(ctx context.Context, c Cluster, pods []string, port int, text string) (*Capture, error) {
	networks, err := c.nodeNetworks(ctx)
	if err != nil {
		return nil, err
	}
	capture := &Capture{}
	ctx, capture.cancel = context.WithCancel(ctx)
	filter := fmt.Sprintf("tcp port %d and (host %s)", port, strings.Join(pods, " or host "))
	for _, network := range networks {
		// "any" is limited to the node's own network namespace. Its bridge exists only once it has run a pod.
		command := exec.CommandContext(ctx, "nsenter", "--net="+network, "tcpdump", "-i", "any", "-Z", "root", "-U", "-w", "-", filter)
		packets, err := command.StdoutPipe()
		if err == nil {
			err = command.Start()
		}
		if err != nil {
			capture.Stop()
			return nil, err
		}
		capture.readers.Go(func() {
			capture.search(packets, []byte(text))
			_ = command.Wait() // It ends by being killed. If it ends earlier, Bytes does not grow.
		})
	}
	return capture, nil
}

func (c *Capture) search(packets io.Reader, text []byte) {
	buffer := make([]byte, 1<<16)
	for kept := 0; ; {
		n, err := packets.Read(buffer[kept:])
		seen := buffer[:kept+n]
		c.size.Add(int64(n))
		c.matches.Add(int64(bytes.Count(seen, text)))
		if err != nil {
			return
		}
		// The text may continue in the next read.
		kept = copy(buffer, seen[max(0, len(seen)-len(text)+1):])
	}
}

// Bytes is the size of what has been searched so far.
func (c *Capture) Bytes() int64 { return c.size.Load() }

// Matches is how often the text has been found so far.
func (c *Capture) Matches() int64 { return c.matches.Load() }

// Stop ends the capture. The counts stay readable.
func (c *Capture) Stop() {
	c.cancel()
	c.readers.Wait()
}
