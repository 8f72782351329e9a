package etalon

import (
	"log/slog"
	"sync/atomic"
	"time"
)

const warningInterval = time.Minute

// A warning reports a probable misuse to the default logger, at most once in each warningInterval.
type warning struct {
	message string
	last    atomic.Pointer[time.Time]
}

var (
	unscopedScan  = warning{message: "Scan without a sharding key or a bucket reads the whole collection; use ScanAll if that is intended"}
	emptyBuckets  = warning{message: "OnBuckets without buckets selects all buckets; use OnlyBuckets, or no option for all"}
	unstartedMap  = warning{message: "a writing MapCall did nothing, because its results were never read; use MapWrite"}
	roundedNumber = warning{message: "a number in a function's result was rounded to a float64; decode into etalon.Exact(&result)"}
)

// due reports whether log would write.
func (w *warning) due() bool {
	last := w.last.Load()
	return last == nil || time.Since(*last) >= warningInterval
}

func (w *warning) log(attributes ...any) {
	if last, now := w.last.Load(), time.Now(); w.due() && w.last.CompareAndSwap(last, &now) {
		slog.Warn("etalon: "+w.message, attributes...)
	}
}
