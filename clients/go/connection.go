package etalon

import (
	"slices"
	"sync/atomic"

	"etalon.dev/clients/go/storepb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
)

// A connection is a gRPC channel to one router with one version of the Secret. It stays open until its
// last user releases it, so RPCs in progress survive a change of the Secret.
type connection struct {
	storepb.StoreClient
	channel *grpc.ClientConn
	secret  *secret // Nil without a Secret.
	users   atomic.Int32
}

// dial returns a connection with one user. The secret, if any, overrides the options.
func dial(target string, options []grpc.DialOption, secret *secret, traffic *traffic) (*connection, error) {
	if secret != nil {
		options = slices.Concat(options, secret.dialOptions(traffic))
	}
	channel, err := grpc.NewClient(target, options...)
	if err != nil {
		return nil, err
	}
	c := &connection{StoreClient: storepb.NewStoreClient(channel), channel: channel, secret: secret}
	c.acquire()
	return c, nil
}

// acquire requires that the connection has a user.
func (c *connection) acquire() { c.users.Add(1) }

func (c *connection) release() {
	if c.users.Add(-1) == 0 {
		c.channel.Close()
	}
}

// outdated returns a channel that is closed when the Secret has changed.
func (c *connection) outdated() <-chan struct{} {
	if c.secret == nil {
		return nil
	}
	return c.secret.replaced
}

// failure converts the error of an RPC on this connection.
func (c *connection) failure(err error) *Error {
	e := fromGRPC(err)
	if c.secret != nil && e.Code == codes.Unauthenticated {
		e.rejectedSecret = c.secret.version
	}
	return e
}
