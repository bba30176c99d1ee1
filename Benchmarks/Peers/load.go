// What all programs in this folder share: the options, the certificates, and the callers.
//
// Each program but nats.go and gateway.go runs three nodes of a Raft library in one process, writes to them, and ends with a line
// of JSON; see report. `raft-benchmark cluster` and `raft-benchmark durable` run it with --peer NAME=PATH.
package main

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"encoding/pem"
	"flag"
	"fmt"
	"math/big"
	"net"
	"os"
	"runtime"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

var (
	clients   = flag.Int("clients", 64, "the number of concurrent callers")
	seconds   = flag.Float64("seconds", 3, "the duration of the measurement")
	valueSize = flag.Int("value-size", 16, "the size of each command in bytes")
	data      = flag.String("data", "", "a new directory for the nodes' logs; without it, they are in memory")
)

// version is that of the measured library. The linker sets it: -ldflags "-X main.version=1.2.3".
var version = "unknown"

func parseOptions() {
	printsVersion := flag.Bool("version", false, "print the version of the measured library")
	flag.Parse()
	if *printsVersion {
		fmt.Println(version)
		os.Exit(0)
	}
}

// report is the last line of the output. It leaves out the warm-up. Its costs add up the three nodes and the callers.
type report struct {
	CommandsPerSecond float64 `json:"commandsPerSecond"`
	Count             int     `json:"count"`
	// User and system time per write.
	CPUMicroseconds float64 `json:"cpuMicroseconds"`
	// Objects allocated on Go's heap per write.
	Allocations float64 `json:"allocations"`
}

func (r report) print() { check(json.NewEncoder(os.Stdout).Encode(r)) }

// measure runs all clients. A warm-up of a tenth of the time comes first, and ends with the line "measuring".
// Benchmarks/measure counts system calls between that line and the report.
func measure(write func(client int) error) (result report, warmUpCount int) {
	warmUp, _ := drive(*clients, *seconds/10, write)
	fmt.Println("measuring")
	allocationsBefore := allocationCount()
	timeBefore := ownProcessorTime()
	count, rate := drive(*clients, *seconds, write)
	if count == 0 {
		check(fmt.Errorf("no write was made with --clients %d and --seconds %g; raise them", *clients, *seconds))
	}
	return report{
		CommandsPerSecond: rate,
		Count:             int(count),
		CPUMicroseconds:   float64((ownProcessorTime() - timeBefore).Microseconds()) / count,
		Allocations:       float64(allocationCount()-allocationsBefore) / count,
	}, int(warmUp)
}

// ownProcessorTime returns the user and system time of this process so far.
func ownProcessorTime() time.Duration {
	var usage syscall.Rusage
	check(syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// allocationCount returns the number of objects that this process has allocated so far.
func allocationCount() uint64 {
	var statistics runtime.MemStats
	runtime.ReadMemStats(&statistics)
	return statistics.Mallocs
}

// drive calls write from several clients at once. They are numbered from 0. Each makes its next call when it gets its
// answer.
func drive(clients int, seconds float64, write func(client int) error) (count, rate float64) {
	var total atomic.Int64
	var group sync.WaitGroup
	start := time.Now()
	for client := range clients {
		group.Go(func() {
			calls := int64(0)
			for ; time.Since(start).Seconds() < seconds; calls++ {
				check(write(client))
			}
			total.Add(calls)
		})
	}
	group.Wait()
	return float64(total.Load()), float64(total.Load()) / time.Since(start).Seconds()
}

// certificate returns a new self-signed certificate for 127.0.0.1 and its key, as PEM. All nodes use and trust it.
func certificate() (certificate, key []byte) {
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	check(err)
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "benchmark"},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(24 * time.Hour),
		IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}, IsCA: true, BasicConstraintsValid: true,
		KeyUsage:    x509.KeyUsageDigitalSignature | x509.KeyUsageCertSign,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	signed, err := x509.CreateCertificate(rand.Reader, template, template, &private.PublicKey, private)
	check(err)
	encoded, err := x509.MarshalPKCS8PrivateKey(private)
	check(err)
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: signed}),
		pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: encoded})
}

func check(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}
