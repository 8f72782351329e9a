package etalon

import (
	"context"
	"net"
	"sync/atomic"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
)

// Shorter reads may be HTTP/2 control frames, which a proxy sends even if its router is frozen.
const minDataBytes = 256

// traffic records what a router has sent. It counts bytes, because one message can take seconds.
type traffic struct {
	heard atomic.Bool
	bytes atomic.Int64
}

// metering returns the option that connects with these credentials and reports to t.
func (t *traffic) metering(transport credentials.TransportCredentials) grpc.DialOption {
	if transport != nil { // Nil makes way for a credentials bundle.
		transport = meteredCredentials{transport, t}
	}
	return grpc.WithTransportCredentials(transport)
}

// meteredCredentials report the traffic of their connections. A dialer could do that too, but gRPC
// sets its socket options only on a plain TCP connection.
type meteredCredentials struct {
	credentials.TransportCredentials
	traffic *traffic
}

func (m meteredCredentials) ClientHandshake(ctx context.Context, authority string, raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	conn, info, err := m.TransportCredentials.ClientHandshake(ctx, authority, raw)
	if err != nil {
		return nil, nil, err
	}
	return meteredConn{conn, m.traffic}, info, nil
}

func (m meteredCredentials) Clone() credentials.TransportCredentials {
	return meteredCredentials{m.TransportCredentials.Clone(), m.traffic}
}

type meteredConn struct {
	net.Conn
	traffic *traffic
}

func (c meteredConn) Read(buffer []byte) (int, error) {
	n, err := c.Conn.Read(buffer)
	if n >= minDataBytes {
		c.traffic.heard.Store(true)
		c.traffic.bytes.Add(int64(n))
	}
	return n, err
}
