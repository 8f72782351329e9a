package etalon

import (
	"context"
	"math"
	"unicode/utf8"

	"etalon.dev/clients/go/storepb"
)

const pageRecords = 1000

// WithPrefix restricts a scan to the keys that begin with prefix. Like [Reverse] and [KeysOnly], it
// needs a sharding key and a space, and methods that do not scan reject it.
func WithPrefix(prefix string) CallOption {
	return func(o *callOptions) { o.prefix, o.groups = prefix, o.groups|scanOptions }
}

// Reverse scans from the last key of the range to the first. Start remains the lower bound.
func Reverse() CallOption {
	return func(o *callOptions) { o.reverse, o.groups = true, o.groups|scanOptions }
}

// KeysOnly leaves the values of a scan empty.
func KeysOnly() CallOption {
	return func(o *callOptions) { o.keysOnly, o.groups = true, o.groups|scanOptions }
}

// A Page is the result of [Client.ScanPage].
type Page struct {
	Entries   []Entry
	NextToken string // URL-safe text, or "" after the last page.
}

// ScanPage reads one page of a sharding key's records in one space. The range's limit is the size of
// the page: by default 1,000, and at most 10,000. Any page can be short, but only the last can be empty.
//
// The token is "" for the first page. To continue, pass NextToken with the same range and direction.
func (c *Client) ScanPage(ctx context.Context, scope Range, token string, options ...CallOption) (Page, error) {
	collected := collect(options)
	if invalid := collected.check(scanOptions); invalid != nil {
		return Page{}, invalid
	}
	first := c.newRetry(ctx)
	for {
		retry := c.newRetry(ctx)
		retry.deadline = first.deadline
		page, err := c.readPage(&retry, scope, token, collected)
		if err != nil || len(page.Entries) > 0 || page.NextToken == "" {
			return page, err
		}
		token = page.NextToken
	}
}

// scanPages passes each record to accept, until that returns false.
func (c *Client) scanPages(ctx context.Context, scope Range, options callOptions, accept func(Entry) bool) error {
	left, token := scope.Limit, ""
	if left == 0 {
		left = math.MaxUint64
	}
	for {
		scope.Limit = min(left, pageRecords)
		retry := c.newRetry(ctx)
		page, err := c.readPage(&retry, scope, token, options)
		if err != nil {
			return err
		}
		for _, entry := range page.Entries {
			if left--; !accept(entry) || left == 0 {
				return nil
			}
		}
		if token = page.NextToken; token == "" {
			return nil
		}
	}
}

// readPage can return an empty page before the end, if the shard has skipped many expired records.
func (c *Client) readPage(retry *retry, scope Range, token string, options callOptions) (Page, error) {
	if scope.ShardingKey.kind == noKey || scope.Space == "" || scope.Bucket != nil {
		return Page{}, invalidArgument("ScanPage, WithPrefix, Reverse and KeysOnly need a sharding key and a space, and no bucket")
	}
	if !utf8.ValidString(token) {
		return Page{}, invalidArgument("the page token is invalid")
	}
	response, err := c.do(retry, &storepb.Request{Call: &storepb.Request_ScanPage{ScanPage: &storepb.ScanPageRequest{
		ShardingKey: scope.ShardingKey.proto(),
		Space:       scope.Space,
		Range:       &storepb.KeyRange{Start: []byte(scope.Start), End: []byte(scope.End), Prefix: []byte(options.prefix)},
		Reverse:     options.reverse,
		KeysOnly:    options.keysOnly,
		Limit:       uint32(min(scope.Limit, math.MaxUint32)),
		PageToken:   token,
		Read:        options.read,
	}}})
	if err != nil {
		return Page{}, err
	}
	records := response.GetScanPage().GetRecords()
	page := Page{Entries: make([]Entry, len(records)), NextToken: response.GetScanPage().GetNextPageToken()}
	for i, record := range records {
		page.Entries[i] = entryOf(Record{scope.ShardingKey, scope.Space, string(record.Key), record.Value}, record.ExpiresAtMillis)
	}
	return page, nil
}
