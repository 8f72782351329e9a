// This program measures the Go client against unary gRPC calls and VShard, and runs go-ycsb against
// Etalon, etcd and Valkey. On request, it compares the change feed with etcd's watch instead.
// bench/clients builds and starts it; README.md describes the method.
package main

import (
	"context"
	"flag"
	"fmt"
	"io"
	"log"
	"os"
	"os/signal"
	"path/filepath"
	"runtime/pprof"
	"syscall"
	"time"
)

type settings struct {
	root, bin, only, profile   string
	json                       bool
	duration                   time.Duration
	rounds, callers, basePort  int
	baseline                   string
	watchers, journalMebibytes int
}

func parseFlags() settings {
	var s settings
	flag.StringVar(&s.root, "root", ".", "the root of the repository")
	flag.StringVar(&s.bin, "bin", "", "the directory of Etalon's programs (default: ROOT/build/release/bin)")
	flag.StringVar(&s.only, "only", "", "run only this part: speed, ycsb or changes, which runs only on request")
	flag.StringVar(&s.baseline, "baseline", "", "changes: only compare puts without the feed with the programs in this directory")
	flag.IntVar(&s.watchers, "watchers", 1000, "changes: watchers of single keys, and their puts per second")
	flag.IntVar(&s.journalMebibytes, "journal-mib", 32, "changes: the journal limit for puts of 100 bytes; 1 KiB gets four times that")
	flag.StringVar(&s.profile, "cpu-profile", "", "write a CPU profile of this program to a file")
	flag.BoolVar(&s.json, "json", false, "print a line of JSON for each load and round instead of tables")
	flag.IntVar(&s.rounds, "rounds", 3, "measurements of each load; the tables show medians")
	flag.IntVar(&s.callers, "callers", 64, "goroutines, each with one call in flight (changes: 512)")
	flag.IntVar(&s.basePort, "base-port", 17600, "the first of 40 ports on 127.0.0.1")
	seconds := flag.Float64("seconds", 3, "the length of each measurement (changes: 15, and a third of that for most others than puts)")
	flag.Parse()
	if s.only == "changes" {
		s.callers, *seconds = 512, 15
		flag.Parse() // Explicit values replace these defaults.
	}
	s.duration = time.Duration(*seconds * float64(time.Second))
	switch {
	case flag.NArg() > 0:
		usageError("unexpected argument " + flag.Arg(0))
	case s.only != "" && s.only != "speed" && s.only != "ycsb" && s.only != "changes":
		usageError("--only must be speed, ycsb or changes")
	case s.baseline != "" && s.only != "changes":
		usageError("--baseline needs --only changes")
	case s.duration <= 0 || min(s.rounds, s.callers, s.watchers, s.journalMebibytes) <= 0:
		usageError("--seconds, --rounds, --callers, --watchers and --journal-mib must be positive")
	}
	if s.bin == "" {
		s.bin = filepath.Join(s.root, "build/release/bin")
	}
	// The servers run in their own directories.
	for _, path := range []*string{&s.root, &s.bin, &s.baseline} {
		if *path == "" {
			continue
		}
		absolute, err := filepath.Abs(*path)
		if err != nil {
			log.Fatal(err)
		}
		*path = absolute
	}
	return s
}

func usageError(message string) {
	log.Print(message)
	os.Exit(2)
}

func run(s settings, out io.Writer) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if s.profile != "" {
		file, err := os.Create(s.profile)
		if err != nil {
			return err
		}
		defer file.Close()
		if err := pprof.StartCPUProfile(file); err != nil {
			return err
		}
		defer pprof.StopCPUProfile()
	}
	if s.only == "changes" {
		return compareChanges(ctx, s, out)
	}
	if s.only != "ycsb" {
		if err := compareSpeed(ctx, s, out); err != nil {
			return fmt.Errorf("speed: %w", err)
		}
	}
	if s.only != "speed" {
		if err := compareYCSB(ctx, s, out); err != nil {
			return fmt.Errorf("ycsb: %w", err)
		}
	}
	return nil
}

func main() {
	log.SetFlags(0)
	log.SetPrefix("bench: ")
	// go-ycsb prints notes to standard output, which is reserved for the tables.
	out := os.Stdout
	os.Stdout = os.Stderr
	if err := run(parseFlags(), out); err != nil {
		log.Fatal(err)
	}
}
