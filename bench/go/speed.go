package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"sync/atomic"

	etalon "etalon.dev/clients/go"
	"etalon.dev/clients/go/storepb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
)

const (
	speedKeys  = 100_000
	valueBytes = 100
)

// putLoad writes random values to uniformly chosen keys. Each key is its own sharding key.
func putLoad(name string, put func(ctx context.Context, key string, value []byte) error) *load {
	keys := make([]string, speedKeys)
	for i := range keys {
		keys[i] = fmt.Sprint("key-", i)
	}
	noise := make([]byte, 1<<20)
	for i := range noise {
		noise[i] = byte(rand.Uint32())
	}
	return &load{name: name, newCaller: func(ctx context.Context) func() error {
		return func() error {
			return put(ctx, keys[rand.N(len(keys))], noise[rand.N(len(noise)-valueBytes):][:valueBytes])
		}
	}}
}

// unaryLoad sends the same request as the client does, with one RPC for each.
func unaryLoad(conn *grpc.ClientConn) *load {
	store, client := storepb.NewStoreClient(conn), rand.Uint64()|1
	var sequence atomic.Uint64
	return putLoad("unary `Store.Put`", func(ctx context.Context, key string, value []byte) error {
		_, err := store.Put(ctx, &storepb.WriteRequest{
			ShardingKey: &storepb.ShardingKey{Value: &storepb.ShardingKey_Text{Text: key}},
			Space:       space, Key: []byte(key), Value: value,
			RequestId: &storepb.RequestId{Client: client, Sequence: sequence.Add(1), TtlMillis: 40_000},
		})
		return err
	})
}

func compareSpeed(ctx context.Context, s settings, out io.Writer) error {
	servers, err := newServers(s)
	if err != nil {
		return err
	}
	defer servers.stop()
	address, err := servers.startEtalon(ctx)
	if err != nil {
		return err
	}
	client, err := etalon.Connect([]string{address})
	if err != nil {
		return err
	}
	defer client.Close()
	// The flow-control windows are those of the client.
	conn, err := grpc.NewClient(address, grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithNoProxy(),
		grpc.WithInitialWindowSize(4<<20), grpc.WithInitialConnWindowSize(16<<20))
	if err != nil {
		return err
	}
	defer conn.Close()

	loads := []*load{
		putLoad("Go client", func(ctx context.Context, key string, value []byte) error {
			return client.Put(ctx, etalon.String(key), space, key, value)
		}),
		unaryLoad(conn),
	}
	if vshard, err := servers.startVShard(ctx); errors.Is(err, errMissing) {
		log.Printf("skipping VShard: %v", err)
	} else if err != nil {
		return err
	} else {
		loads = append(loads, putLoad("VShard", func(ctx context.Context, key string, value []byte) error {
			return vshard.call(ctx, "put", key, []string{key, string(value)})
		}))
	}
	if err := interleave(ctx, s, loads); err != nil {
		return err
	}

	if s.json {
		return printJSON(out, loads)
	}
	fmt.Fprintf(out, "Puts of %d bytes from %d goroutines (median round of %d, %v each):\n\n", valueBytes, s.callers, s.rounds, s.duration)
	fmt.Fprint(out, "| through | puts/s | range | p50 | p99 | Go client / this |\n|---|---|---|---|---|---|\n")
	for _, l := range loads {
		rounds, median := l.sorted(), l.median()
		fmt.Fprintf(out, "| %s | %s | %s to %s | %s | %s | %.2f |\n", l.name, grouped(median.rate), grouped(rounds[0].rate),
			grouped(rounds[len(rounds)-1].rate), milliseconds(median.p50), milliseconds(median.p99), loads[0].median().rate/median.rate)
	}
	fmt.Fprintln(out)
	return nil
}
