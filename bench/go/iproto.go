package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"runtime"
	"sync"
	"time"

	"github.com/vmihailenco/msgpack/v5"
)

// Constants of Tarantool's binary protocol.
const (
	greetingBytes = 128
	lengthBytes   = 5 // A MessagePack uint32 precedes each packet.
	keyType       = 0x00
	keySync       = 0x01
	keyTuple      = 0x21
	keyFunction   = 0x22
	keyError      = 0x31
	typeCall      = 0x0a
)

// iproto calls functions in Tarantool. All goroutines share one pipelined connection, and the calls
// that queue during a write go out together, as they do in Etalon's client.
type iproto struct {
	conn   net.Conn
	queued chan struct{}
	ctx    context.Context // Ends when the connection does.
	fail   context.CancelCauseFunc

	mu      sync.Mutex
	output  bytes.Buffer
	encoder *msgpack.Encoder
	lastID  uint64
	pending map[uint64]chan error
}

func dialIproto(address string) (*iproto, error) {
	conn, err := net.DialTimeout("tcp", address, time.Second)
	if err != nil {
		return nil, err
	}
	c := &iproto{conn: conn, queued: make(chan struct{}, 1), pending: map[uint64]chan error{}}
	c.encoder = msgpack.NewEncoder(&c.output)
	c.ctx, c.fail = context.WithCancelCause(context.Background())
	go func() { c.fail(c.write()) }()
	go func() { c.fail(c.read()) }()
	return c, nil
}

func (c *iproto) close() { c.conn.Close() }

// call runs a function and discards its result.
func (c *iproto) call(ctx context.Context, function string, args ...any) error {
	done := make(chan error, 1)
	if err := c.enqueue(function, args, done); err != nil {
		return err
	}
	select {
	case c.queued <- struct{}{}:
	default:
	}
	select {
	case err := <-done:
		return err
	case <-c.ctx.Done():
		return context.Cause(c.ctx)
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (c *iproto) enqueue(function string, args []any, done chan error) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.lastID++
	start, e := c.output.Len(), c.encoder
	err := errors.Join(e.EncodeUint32(0),
		e.EncodeMapLen(2), e.EncodeUint(keyType), e.EncodeUint(typeCall), e.EncodeUint(keySync), e.EncodeUint(c.lastID),
		e.EncodeMapLen(2), e.EncodeUint(keyFunction), e.EncodeString(function), e.EncodeUint(keyTuple),
		e.EncodeArrayLen(len(args)), e.EncodeMulti(args...))
	if err != nil {
		c.output.Truncate(start)
		return err
	}
	binary.BigEndian.PutUint32(c.output.Bytes()[start+1:], uint32(c.output.Len()-start-lengthBytes))
	c.pending[c.lastID] = done
	return nil
}

func (c *iproto) write() error {
	var packets []byte
	for {
		select {
		case <-c.queued:
		case <-c.ctx.Done():
			return nil
		}
		runtime.Gosched() // Other callers may be about to add to this write.
		c.mu.Lock()
		packets = append(packets[:0], c.output.Bytes()...)
		c.output.Reset()
		c.mu.Unlock()
		if len(packets) == 0 {
			continue
		}
		if _, err := c.conn.Write(packets); err != nil {
			return err
		}
	}
}

func (c *iproto) read() error {
	input := bufio.NewReaderSize(c.conn, 64<<10)
	if _, err := io.CopyN(io.Discard, input, greetingBytes); err != nil {
		return err
	}
	decoder := msgpack.NewDecoder(input)
	for {
		var id, code uint64
		var message string
		if err := decoder.Skip(); err != nil { // The length.
			return err
		}
		for range 2 { // The header and the body are maps with distinct keys.
			if err := readMap(decoder, func(key int) (err error) {
				switch key {
				case keyType:
					code, err = decoder.DecodeUint64()
				case keySync:
					id, err = decoder.DecodeUint64()
				case keyError:
					message, err = decoder.DecodeString()
				default:
					err = decoder.Skip()
				}
				return err
			}); err != nil {
				return err
			}
		}
		c.mu.Lock()
		done, ok := c.pending[id]
		delete(c.pending, id)
		c.mu.Unlock()
		switch {
		case !ok:
			return fmt.Errorf("tarantool responded to the unknown request %d", id)
		case code != 0:
			done <- fmt.Errorf("tarantool: %s", message)
		default:
			done <- nil
		}
	}
}

func readMap(decoder *msgpack.Decoder, readValue func(key int) error) error {
	size, err := decoder.DecodeMapLen()
	for ; err == nil && size > 0; size-- {
		var key int
		if key, err = decoder.DecodeInt(); err == nil {
			err = readValue(key)
		}
	}
	return err
}
