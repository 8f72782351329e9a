package etalon

import (
	"context"
	"fmt"
	"maps"
	"sync"
	"time"
)

const (
	secretPollInterval = time.Second
	// Rejected credentials are tried for this long, because files and routers do not change at one instant.
	rejectionGrace = time.Second
)

// A secretWatcher keeps the last usable version of a user's Secret.
type secretWatcher struct {
	directory string

	reading  sync.Mutex // Held while the files are read.
	lastRead time.Time
	files    secretFiles // Of the current version.

	mu            sync.Mutex
	secret        *secret
	unusable      error     // Why the files on disk are not in force.
	rejectedSince time.Time // Zero unless the current version has been rejected since it was last accepted.
}

func newSecretWatcher(directory string) (*secretWatcher, error) {
	w := &secretWatcher{directory: directory}
	w.reload()
	return w, w.unusable
}

func (w *secretWatcher) run(ctx context.Context) {
	for {
		select {
		case <-time.After(secretPollInterval):
			w.reload()
		case <-ctx.Done():
			return
		}
	}
}

func (w *secretWatcher) current() *secret {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.secret
}

// reload reads the files. Concurrent callers share one read.
func (w *secretWatcher) reload() {
	requested := time.Now()
	w.reading.Lock()
	defer w.reading.Unlock()
	if w.lastRead.After(requested) {
		return
	}
	w.lastRead = time.Now()
	var next *secret
	files, err := readCredentialFiles(w.directory)
	if err == nil && (w.files == nil || !maps.Equal(files, w.files)) {
		next, err = parseSecret(files)
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	if w.unusable = err; err != nil || next == nil {
		return
	}
	next.version = 1
	if w.secret != nil {
		next.version += w.secret.version
		close(w.secret.replaced)
	}
	w.secret, w.files, w.rejectedSince = next, files, time.Time{}
}

func (w *secretWatcher) accepted(version uint64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if version == w.secret.version {
		w.rejectedSince = time.Time{}
	}
}

// rejected records that a router has rejected a version, and reports whether to try again.
func (w *secretWatcher) rejected(version uint64) (again bool) {
	w.reload()
	w.mu.Lock()
	defer w.mu.Unlock()
	if version != w.secret.version {
		return true
	}
	if w.rejectedSince.IsZero() {
		w.rejectedSince = time.Now()
	}
	return time.Since(w.rejectedSince) < rejectionGrace
}

// problems returns what is known to be wrong with the files, to be appended to an error message.
func (w *secretWatcher) problems() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	text := ""
	if problem := w.secret.validityProblem(time.Now()); problem != "" {
		text += "; " + problem
	}
	if w.unusable != nil {
		text += fmt.Sprintf("; the current files in %s are ignored: %v", w.directory, w.unusable)
	}
	return text
}
