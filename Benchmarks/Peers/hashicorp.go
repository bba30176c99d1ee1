// Three nodes of hashicorp/raft: in memory, or on disk with raft-wal and mutual TLS.
//
// Benchmarks/get-peers builds it.
package main

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"os"
	"runtime"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"
)

func main() {
	parseOptions()
	if *rate > 0 {
		// As many as three processes would have. Otherwise the nodes' sleeps and syncs occupy all of them.
		runtime.GOMAXPROCS(3 * runtime.GOMAXPROCS(0))
	}
	logger := hclog.New(&hclog.LoggerOptions{Level: hclog.Error, Output: os.Stderr})
	transports := memoryTransports()
	if *data != "" {
		transports = tlsTransports(logger)
	}
	var members raft.Configuration
	for id, transport := range transports {
		members.Servers = append(members.Servers, raft.Server{ID: name(id), Address: transport.LocalAddr()})
	}
	var nodes []*raft.Raft
	tallies := map[*raft.Raft]tally{}
	for id, transport := range transports {
		config := raft.DefaultConfig()
		config.LocalID = name(id)
		config.Logger = logger
		// The largest batches that the library allows, for many clients. They would lengthen its queues under overload.
		if *rate == 0 {
			config.MaxAppendEntries = 1024
			config.BatchApplyCh = true
		}
		logs, stable := stores(id)
		snapshots := raft.NewDiscardSnapshotStore()
		check(raft.BootstrapCluster(config, logs, stable, snapshots, transport, members))
		counts := newTally()
		var state raft.FSM = machine{}
		if *rate > 0 {
			state = slowMachine{voteMachine{counts: counts}}
		} else if *votes {
			state = voteMachine{counts: counts}
		}
		node, err := raft.NewRaft(config, state, logs, stable, snapshots, transport)
		check(err)
		nodes = append(nodes, node)
		tallies[node] = counts
	}
	leader := leader(nodes)
	if *rate > 0 {
		measureOverload(func(command []byte, timeout time.Duration) error {
			// An overload can move the leadership.
			for _, node := range nodes {
				if node.State() == raft.Leader {
					return node.Apply(command, timeout).Error()
				}
			}
			return raft.ErrNotLeader
		})
		return
	}
	if *votes {
		propose := func(_ int, command []byte) error { return leader.Apply(command, 5*time.Second).Error() }
		measureVotes(propose, func() int {
			// After the barrier, nothing changes the tally.
			check(leader.Barrier(time.Minute).Error())
			return tallies[leader].total()
		})
		return
	}
	result, _ := measure(func(_ int) error { return leader.Apply(make([]byte, *valueSize), time.Minute).Error() })
	result.print()
}

func name(id int) raft.ServerID { return raft.ServerID(fmt.Sprint(id)) }

func leader(nodes []*raft.Raft) *raft.Raft {
	for deadline := time.Now().Add(30 * time.Second); time.Now().Before(deadline); time.Sleep(10 * time.Millisecond) {
		for _, node := range nodes {
			if node.State() == raft.Leader && node.Barrier(time.Minute).Error() == nil {
				return node
			}
		}
	}
	check(fmt.Errorf("no leader was elected within 30 seconds"))
	return nil
}

func stores(id int) (raft.LogStore, raft.StableStore) {
	if *data == "" {
		store := raft.NewInmemStore()
		return store, store
	}
	directory := fmt.Sprintf("%s/node-%d", *data, id)
	check(os.MkdirAll(directory, 0o700))
	store, err := wal.Open(directory)
	check(err)
	cache, err := raft.NewLogCache(4096, store)
	check(err)
	return cache, store
}

func memoryTransports() (transports []raft.Transport) {
	var all []*raft.InmemTransport
	for range 3 {
		_, transport := raft.NewInmemTransport("")
		for _, other := range all {
			transport.Connect(other.LocalAddr(), other)
			other.Connect(transport.LocalAddr(), transport)
		}
		all = append(all, transport)
		transports = append(transports, transport)
	}
	return transports
}

func tlsTransports(logger hclog.Logger) (transports []raft.Transport) {
	certificate, key := certificate()
	pair, err := tls.X509KeyPair(certificate, key)
	check(err)
	trusted := x509.NewCertPool()
	trusted.AppendCertsFromPEM(certificate)
	config := &tls.Config{
		Certificates: []tls.Certificate{pair}, RootCAs: trusted, ClientCAs: trusted,
		ClientAuth: tls.RequireAndVerifyClientCert, MinVersion: tls.VersionTLS13,
	}
	for range 3 {
		listener, err := tls.Listen("tcp", "127.0.0.1:0", config)
		check(err)
		transports = append(transports, raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
			Stream: tlsLayer{listener, config}, MaxPool: 3, Timeout: 10 * time.Second, Logger: logger,
		}))
	}
	return transports
}

type tlsLayer struct {
	net.Listener
	config *tls.Config
}

func (layer tlsLayer) Dial(address raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	return tls.DialWithDialer(&net.Dialer{Timeout: timeout}, "tcp", string(address), layer.config)
}

// machine is a state machine that does nothing.
type machine struct{}

func (machine) Apply(*raft.Log) any                  { return nil }
func (machine) ApplyBatch(logs []*raft.Log) []any    { return make([]any, len(logs)) }
func (machine) Snapshot() (raft.FSMSnapshot, error)  { return machine{}, nil }
func (machine) Restore(io.ReadCloser) error          { return nil }
func (machine) Persist(sink raft.SnapshotSink) error { return sink.Close() }
func (machine) Release()                             {}

// voteMachine is the vote counter. It makes no snapshots.
type voteMachine struct {
	machine
	counts tally
}

func (m voteMachine) Apply(entry *raft.Log) any {
	if entry.Type != raft.LogCommand {
		return nil
	}
	return m.counts.apply(entry.Data)
}

func (m voteMachine) ApplyBatch(entries []*raft.Log) []any {
	results := make([]any, len(entries))
	for i, entry := range entries {
		results[i] = m.Apply(entry)
	}
	return results
}

// slowMachine sleeps for each vote. It hides ApplyBatch, which would delay each answer until the end of its batch.
type slowMachine struct{ raft.FSM }

func (m slowMachine) Apply(entry *raft.Log) any {
	sleepToApply()
	return m.FSM.Apply(entry)
}
