package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	etalon "etalon.dev/clients/go"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// A watchable is a running system with three replicas.
type watchable struct {
	pids []int // Set by the trial.
	put  func(ctx context.Context, key string, value []byte) error
	// position returns the present position in the history of all keys.
	position func(ctx context.Context) ([]byte, error)
	// watch reads until it fails. An empty key means all keys, and no position means now.
	watch func(ctx context.Context, key string, after []byte, to receiver) error
}

type receiver struct {
	started func()
	event   func(key string, value []byte) error
}

// errTrimmed means that the system no longer has the history after a position.
var errTrimmed = errors.New("the history was trimmed")

type starter func(ctx context.Context, s *servers) (watchable, error)

// etalonWith starts the programs in bin. An empty spec.changes turns the feed off.
func etalonWith(bin, changes string) starter {
	return func(ctx context.Context, s *servers) (watchable, error) {
		extra := ""
		if changes != "" {
			extra = "  changes: " + changes + "\n"
		}
		address, err := s.startCollection(ctx, bin, replicas, extra)
		if err != nil {
			return watchable{}, err
		}
		client, err := etalon.Connect([]string{address})
		if err != nil {
			return watchable{}, err
		}
		s.stops = append(s.stops, func() { client.Close() })
		return watchable{
			put: func(ctx context.Context, key string, value []byte) error {
				return client.Put(ctx, etalon.String(key), space, key, value)
			},
			position: func(ctx context.Context) ([]byte, error) {
				for batch, err := range client.Watch(ctx, etalon.Feed{}) {
					return batch.Token, err
				}
				return nil, errors.New("the watch had no batch")
			},
			watch: func(ctx context.Context, key string, after []byte, to receiver) error {
				return watchEtalon(ctx, client, key, after, to)
			},
		}, nil
	}
}

func watchEtalon(ctx context.Context, client *etalon.Client, key string, after []byte, to receiver) error {
	feed, started := etalon.Feed{Resume: after}, false
	if key != "" {
		feed.ShardingKey = etalon.String(key)
	}
	for batch, err := range client.Watch(ctx, feed) {
		if errors.Is(err, etalon.ErrCursorExpired) {
			return errTrimmed
		} else if err = errors.Join(err, batch.Outage); err != nil {
			return err
		}
		if !started {
			started = true
			to.started()
		}
		for _, event := range batch.Events {
			for _, change := range event.Changes {
				if err := to.event(change.Key, change.Value); err != nil {
					return err
				}
			}
		}
	}
	return errors.New("the watch ended")
}

// etcdCluster sends all requests to the leader. A position is the next revision.
func etcdCluster(ctx context.Context, s *servers) (watchable, error) {
	leader, err := s.startEtcdMembers(ctx, replicas)
	if err != nil {
		return watchable{}, err
	}
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{leader}})
	if err != nil {
		return watchable{}, err
	}
	s.stops = append(s.stops, func() { client.Close() })
	return watchable{
		put: func(ctx context.Context, key string, value []byte) error {
			_, err := client.Put(ctx, key, string(value))
			return err
		},
		position: func(ctx context.Context) ([]byte, error) {
			response, err := client.Get(ctx, "none")
			if err != nil {
				return nil, err
			}
			return fmt.Append(nil, response.Header.Revision+1), nil
		},
		watch: func(ctx context.Context, key string, after []byte, to receiver) error {
			return watchEtcd(ctx, client, key, after, to)
		},
	}, nil
}

func watchEtcd(ctx context.Context, client *clientv3.Client, key string, after []byte, to receiver) error {
	options := []clientv3.OpOption{clientv3.WithCreatedNotify()}
	if key == "" {
		options = append(options, clientv3.WithPrefix())
	}
	if after != nil {
		revision, err := strconv.ParseInt(string(after), 10, 64)
		if err != nil {
			return err
		}
		options = append(options, clientv3.WithRev(revision))
	}
	for response := range client.Watch(ctx, key, options...) {
		if err := response.Err(); err != nil {
			return err
		}
		if response.Created {
			to.started()
		}
		for _, event := range response.Events {
			if err := to.event(string(event.Kv.Key), event.Kv.Value); err != nil {
				return err
			}
		}
	}
	return errors.New("the watch ended")
}
