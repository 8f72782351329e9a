package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// All systems have one shard, as in bench/scenarios/calls.yaml.
const (
	buckets = 3000
	space   = "records"
)

// Offsets from --base-port.
const (
	vshardPort = 0 // The router; the storage has the next one.
	valkeyPort = 2
	etcdPort   = 4 // Each member has one for clients and the next for peers.
	etalonPort = 10
)

// errMissing marks a peer that is not installed. It is skipped.
var errMissing = errors.New("not installed")

// servers owns the processes and the data of one comparison.
type servers struct {
	settings
	dir   string
	stops []func()
	pids  []int // Of all processes, including those that an operator has started.
}

func newServers(s settings) (*servers, error) {
	// The directory for temporary files may be in memory, where a sync costs nothing.
	parent := filepath.Join(s.root, "build/bench")
	if err := os.MkdirAll(parent, 0o755); err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp(parent, "clients-")
	return &servers{settings: s, dir: dir}, err
}

func (s *servers) stop() {
	for _, stop := range slices.Backward(s.stops) {
		stop()
	}
	os.RemoveAll(s.dir)
}

// freeAddress fails if the port is in use, so that no load is sent to somebody else's server.
func (s *servers) freeAddress(offset int) (string, error) {
	address := net.JoinHostPort("127.0.0.1", strconv.Itoa(s.basePort+offset))
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return "", fmt.Errorf("%w; choose another --base-port", err)
	}
	return address, listener.Close()
}

// start runs a command in the directory `name` and waits until ready returns nil.
func (s *servers) start(ctx context.Context, name string, ready func() error, command ...string) error {
	dir := filepath.Join(s.dir, name)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	output, err := os.Create(dir + ".log")
	if err != nil {
		return err
	}
	defer output.Close()
	running, terminate := context.WithCancel(context.Background())
	process := exec.CommandContext(running, command[0], command[1:]...)
	process.Dir, process.Stdout, process.Stderr = dir, output, output
	process.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGTERM}
	process.Cancel = func() error { return process.Process.Signal(syscall.SIGTERM) }
	process.WaitDelay = 30 * time.Second
	if err := process.Start(); err != nil {
		terminate()
		return err
	}
	s.pids = append(s.pids, process.Process.Pid)
	exited := make(chan struct{})
	go func() {
		_ = process.Wait() // The log says more than the exit code.
		close(exited)
	}()
	s.stops = append(s.stops, func() {
		terminate()
		<-exited
	})

	limit := time.After(time.Minute)
	for err = ready(); err != nil; err = ready() {
		select {
		case <-time.After(50 * time.Millisecond):
			continue
		case <-ctx.Done():
		case <-exited:
		case <-limit:
		}
		text, _ := os.ReadFile(output.Name())
		return fmt.Errorf("%s did not start: %w\n%s", name, err, text[max(len(text)-2000, 0):])
	}
	return nil
}

func findPeer(program, source string) (string, error) {
	path, err := exec.LookPath(program)
	if err != nil {
		return "", fmt.Errorf("%s is %w: %s", program, errMissing, source)
	}
	return path, nil
}

func accepts(address string) func() error {
	return func() error {
		conn, err := net.DialTimeout("tcp", address, time.Second)
		if err != nil {
			return err
		}
		return conn.Close()
	}
}

func readJSON(path string, into any) error {
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	return json.Unmarshal(text, into)
}

const manifest = `apiVersion: sharding.etalon.dev/v1alpha1
kind: ShardedCollection
metadata: {name: bench}
spec:
  version: 0.4.0
  shardNum: 1
  replicasPerShard: %d
  bucketCount: %d
  shardBy: {field: key, type: String, hash: Crc32}
  spaces: [{name: %s}]
  router: {replicas: 1}
`

func (s *servers) startEtalon(ctx context.Context) (string, error) {
	return s.startCollection(ctx, s.bin, 1, "")
}

// startCollection returns the address of the router. extraSpec has further lines of the manifest.
func (s *servers) startCollection(ctx context.Context, bin string, replicas int, extraSpec string) (string, error) {
	path, data := filepath.Join(s.dir, "bench.yaml"), filepath.Join(s.dir, "etalon")
	if err := os.WriteFile(path, append(fmt.Appendf(nil, manifest, replicas, buckets, space), extraSpec...), 0o644); err != nil {
		return "", err
	}
	type condition struct{ Type, Status string }
	type process struct {
		Address string
		Pid     int
	}
	var endpoints struct{ Routers, Storages []process }
	ready := func() error {
		var status struct{ Conditions []condition }
		err := errors.Join(readJSON(data+"/status.json", &status), readJSON(data+"/endpoints.json", &endpoints))
		if err == nil && (len(endpoints.Routers) == 0 || !slices.Contains(status.Conditions, condition{"Ready", "True"})) {
			return errors.New("the collection is not ready")
		}
		return err
	}
	if err := s.start(ctx, "etalon", ready, filepath.Join(bin, "etalon-operator"), "--platform", "local", "--manifest", path,
		"--data", data, "--base-port", strconv.Itoa(s.basePort+etalonPort), "--stop-children-on-exit"); err != nil {
		return "", err
	}
	for _, child := range slices.Concat(endpoints.Routers, endpoints.Storages) {
		s.pids = append(s.pids, child.Pid)
	}
	return endpoints.Routers[0].Address, nil
}

// startVShard returns a connection to the router.
func (s *servers) startVShard(ctx context.Context) (*iproto, error) {
	program, err := findPeer("tarantool", "install Debian's package tarantool")
	if err != nil {
		return nil, err
	}
	if _, err := os.Stat(filepath.Join(os.Getenv("VSHARD_SRC"), "vshard/init.lua")); err != nil {
		return nil, fmt.Errorf("VShard is %w: set VSHARD_SRC to a checkout of https://github.com/tarantool/vshard", errMissing)
	}
	var conn *iproto
	for _, instance := range []int{1, 0} { // The storage, and then the router.
		address, err := s.freeAddress(vshardPort + instance)
		if err != nil {
			return nil, err
		}
		ready := func() (err error) {
			if conn, err = dialIproto(address); err != nil {
				return err
			}
			s.stops = append(s.stops, conn.close)
			return conn.call(ctx, "ready")
		}
		if err := s.start(ctx, fmt.Sprint("vshard-", instance), ready, program, filepath.Join(s.root, "bench/peers/vshard.lua"),
			strconv.Itoa(instance), strconv.Itoa(s.basePort+vshardPort), "1", strconv.Itoa(buckets), "1"); err != nil {
			return nil, err
		}
	}
	return conn, conn.call(ctx, "bootstrap")
}

func (s *servers) startEtcd(ctx context.Context) (string, error) { return s.startEtcdMembers(ctx, 1) }

// startEtcdMembers returns the address of the leader.
func (s *servers) startEtcdMembers(ctx context.Context, count int) (leader string, _ error) {
	program, err := findPeer("etcd", "install Debian's package etcd-server")
	if err != nil {
		return "", err
	}
	clients, peers, members := make([]string, count), make([]string, count), make([]string, count)
	for i := range count {
		if clients[i], err = s.freeAddress(etcdPort + 2*i); err != nil {
			return "", err
		}
		if peers[i], err = s.freeAddress(etcdPort + 2*i + 1); err != nil {
			return "", err
		}
		members[i] = fmt.Sprintf("etcd-%d=http://%s", i, peers[i])
	}
	for i := range count {
		name, ready := fmt.Sprint("etcd-", i), accepts(clients[i])
		if i == count-1 {
			ready = func() (err error) {
				leader, err = etcdLeader(ctx, clients)
				return err
			}
		}
		if err := s.start(ctx, name, ready, program, "--name="+name, "--data-dir=data",
			"--listen-client-urls=http://"+clients[i], "--advertise-client-urls=http://"+clients[i],
			"--listen-peer-urls=http://"+peers[i], "--initial-advertise-peer-urls=http://"+peers[i],
			"--initial-cluster="+strings.Join(members, ","), "--quota-backend-bytes=8589934592"); err != nil {
			return "", err
		}
	}
	return leader, nil
}

// etcdLeader fails unless all members respond.
func etcdLeader(ctx context.Context, addresses []string) (leader string, _ error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	for _, address := range addresses {
		if err := accepts(address)(); err != nil {
			return "", err
		}
	}
	client, err := clientv3.New(clientv3.Config{Endpoints: addresses})
	if err != nil {
		return "", err
	}
	defer client.Close()
	for _, address := range addresses {
		if status, err := client.Status(ctx, address); err != nil {
			return "", err
		} else if status.Leader == status.Header.MemberId {
			leader = address
		}
	}
	if leader == "" {
		return "", errors.New("etcd has no leader")
	}
	return leader, nil
}

func (s *servers) startValkey(ctx context.Context) (string, error) {
	program, err := findPeer("valkey-server", "run bench/install-peers")
	if err != nil {
		return "", err
	}
	address, err := s.freeAddress(valkeyPort)
	if err != nil {
		return "", err
	}
	return address, s.start(ctx, "valkey", accepts(address), program, "--bind", "127.0.0.1", "--port", strconv.Itoa(s.basePort+valkeyPort),
		"--appendonly", "yes", "--appendfsync", "always", "--save", "", "--auto-aof-rewrite-percentage", "0")
}
