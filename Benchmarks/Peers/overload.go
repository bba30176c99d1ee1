// Votes that arrive at a fixed rate, however slow the answers are. `hashicorp --rate` runs it, and
// Sources/VoteBenchmark/Overload.swift is the same program on swift-raft. That file describes the report.
package main

import (
	"encoding/json"
	"flag"
	"os"
	"slices"
	"sync/atomic"
	"syscall"
	"time"
)

var (
	rate    = flag.Int("rate", 0, "start this many votes a second instead of --clients; each takes 1 ms to apply")
	timeout = flag.Float64("timeout", 3, "how many seconds each caller of --rate waits")
)

const (
	applyTime       = time.Millisecond
	maximumRecovery = 30 * time.Second
)

type overloadReport struct {
	OfferedPerSecond  float64 `json:"offeredPerSecond"`
	UsefulPerSecond   float64 `json:"usefulPerSecond"`
	UsualMilliseconds float64 `json:"usualMilliseconds"`
	RecoverySeconds   float64 `json:"recoverySeconds"`
}

// measureOverload prints the report. propose may outlast its timeout.
func measureOverload(propose func(command []byte, timeout time.Duration) error) {
	write := func(timeout time.Duration) error {
		command, err := json.Marshal(vote{Name: "ann"})
		check(err)
		return propose(command, timeout)
	}
	usual := usualLatency(write)
	end := time.Now().Add(duration(*seconds))
	offered, useful := offer(write, end)
	recovery := recoveryTime(write, end, usual)
	check(json.NewEncoder(os.Stdout).Encode(overloadReport{
		OfferedPerSecond:  float64(offered.Load()) / *seconds,
		UsefulPerSecond:   float64(useful.Load()) / *seconds,
		UsualMilliseconds: usual.Seconds() * 1000,
		RecoverySeconds:   recovery.Seconds(),
	}))
}

// sleepToApply blocks its thread, as the Swift program does. On a busy scheduler, time.Sleep takes twice as long.
func sleepToApply() {
	rest := syscall.NsecToTimespec(int64(applyTime))
	for syscall.Nanosleep(&rest, &rest) == syscall.EINTR {
	}
}

func duration(seconds float64) time.Duration { return time.Duration(seconds * float64(time.Second)) }

// usualLatency returns the median of writes that are made one at a time.
func usualLatency(write func(time.Duration) error) time.Duration {
	times := make([]time.Duration, 101)
	for i := range times {
		start := time.Now()
		check(write(maximumRecovery))
		times[i] = time.Since(start)
	}
	slices.Sort(times)
	return times[len(times)/2]
}

// offer starts callers until the end, and does not wait for them. A caller ignores a late answer. The library cannot
// tell that from a caller that has stopped waiting, which would cost a second goroutine.
func offer(write func(time.Duration) error, end time.Time) (offered, useful *atomic.Int64) {
	offered, useful = new(atomic.Int64), new(atomic.Int64)
	patience := duration(*timeout)
	start := time.Now()
	started := 0
	for now := start; now.Before(end); now = time.Now() {
		deadline := now.Add(patience)
		for due := int(now.Sub(start).Seconds() * float64(*rate)); started < due; started++ {
			go func() {
				if time.Now().After(end) {
					return
				}
				offered.Add(1)
				err := write(patience)
				if answered := time.Now(); err == nil && answered.Before(deadline) && answered.Before(end) {
					useful.Add(1)
				}
			}()
		}
		time.Sleep(time.Millisecond)
	}
	return offered, useful
}

// recoveryTime writes, one at a time, until that takes at most twice the usual latency.
func recoveryTime(write func(time.Duration) error, end time.Time, usual time.Duration) time.Duration {
	for time.Since(end) < maximumRecovery {
		start := time.Now()
		answer := make(chan error, 1)
		go func() { answer <- write(maximumRecovery) }()
		select {
		case err := <-answer:
			if err != nil {
				time.Sleep(10 * time.Millisecond)
			} else if time.Since(start) <= 2*usual {
				return time.Since(end)
			}
		case <-time.After(maximumRecovery - time.Since(end)):
		}
	}
	return maximumRecovery
}
