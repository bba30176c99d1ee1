// Three nodes of dragonboat, on disk with mutual TLS. Each Raft group ("shard") has a replica on every node.
//
// Benchmarks/get-peers builds it.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"os"
	"sync"
	"time"
	_ "unsafe" // for go:linkname

	"github.com/lni/dragonboat/v4"
	"github.com/lni/dragonboat/v4/client"
	"github.com/lni/dragonboat/v4/config"
	"github.com/lni/dragonboat/v4/logger"
	tanplugin "github.com/lni/dragonboat/v4/plugin/tan"
	"github.com/lni/dragonboat/v4/raftio"
	"github.com/lni/dragonboat/v4/statemachine"
)

var (
	groups = flag.Int("groups", 1, "the number of Raft groups; client i writes to group i % groups")
	tan    = flag.Bool("tan", false, "store the logs in multiplexed Tan instead of Pebble")
	logs   = flag.Uint64("logs", 1, "the number of logs on each node: 1, 2, 4, 8, or 16 (dragonboat's default)")

	usesSessions = flag.Bool("sessions", false, "give each caller a session, so that a repeated write is applied once")
	queries      = flag.Bool("queries", false, "let the callers of --votes make linearizable reads instead")
)

// A shard evicts its least recently used session beyond this number. dragonboat does not export it.
const maximumSessionsPerShard = 4096

func main() {
	parseOptions()
	if *data == "" {
		check(errors.New("--data is missing: dragonboat has no log in memory"))
	}
	if *groups < 1 {
		check(fmt.Errorf("--groups %d: at least 1", *groups))
	}
	if *logs == 0 || 16%*logs != 0 {
		check(fmt.Errorf("--logs %d: 1, 2, 4, 8 or 16", *logs))
	}
	if *usesSessions && *clients > maximumSessionsPerShard**groups {
		check(fmt.Errorf("--clients %d: at most %d for each group with --sessions", *clients, maximumSessionsPerShard))
	}
	for _, name := range []string{
		"config", "dragonboat", "grpc", "logdb", "pebblekv", "raft", "rsm", "settings", "tan", "transport",
	} {
		logger.GetLogger(name).SetLevel(logger.ERROR)
	}
	check(os.MkdirAll(*data, 0o700))
	certificateFile, keyFile := *data+"/certificate.pem", *data+"/key.pem"
	certificate, key := certificate()
	check(os.WriteFile(certificateFile, certificate, 0o600))
	check(os.WriteFile(keyFile, key, 0o600))

	// Each log has its own worker and fsync. With few cores and one disk, fewer logs batch better.
	expert, stride := config.GetDefaultExpertConfig(), uint64(1)
	if *tan {
		// Tan always writes to log shard % 16, so the shard ids determine how many logs are used.
		expert.LogDBFactory, stride = multiplexedTan{tanplugin.Factory}, 16 / *logs
	} else {
		expert.Engine.ExecShards, expert.LogDB.Shards = *logs, *logs
	}
	// Every group ticks and sends its own heartbeats, so many groups need a longer tick: 500 ms for 1,000.
	tick := uint64(max(100, *groups/2))
	members := addresses()
	nodes := map[uint64]*dragonboat.NodeHost{}
	for id, address := range members {
		node, err := dragonboat.NewNodeHost(config.NodeHostConfig{
			NodeHostDir: fmt.Sprintf("%s/node-%d", *data, id), RaftAddress: address, RTTMillisecond: tick,
			MutualTLS: true, CAFile: certificateFile, CertFile: certificateFile, KeyFile: keyFile, Expert: expert,
		})
		check(err)
		nodes[id] = node
	}
	var shards []uint64
	for shard := stride; len(shards) < *groups; shard += stride {
		for id, node := range nodes {
			check(node.StartReplica(members, false, newMachine, config.Config{
				ReplicaID: id, ShardID: shard, ElectionRTT: 10, HeartbeatRTT: 1, CheckQuorum: true,
			}))
		}
		shards = append(shards, shard)
	}
	spreadLeaders(nodes, shards)

	sessions := openSessions(nodes, shards)
	propose := func(caller int, command []byte) error {
		session := sessions[caller]
		err := retry(func(timeout context.Context) error {
			_, err := nodes[leader(session.ShardID)].SyncPropose(timeout, session, command)
			return err
		})
		if err == nil && *usesSessions {
			session.ProposalCompleted()
		}
		return err
	}
	if *queries {
		result, _ := measure(func(int) error {
			readTotal(nodes, shards)
			return nil
		})
		result.print()
		return
	}
	if *votes {
		measureVotes(propose, func() int { return readTotal(nodes, shards) })
		return
	}
	result, _ := measure(func(caller int) error { return propose(caller, make([]byte, *valueSize)) })
	result.print()
}

// retry repeats a request for up to a minute while dragonboat refuses it. A refused request has no effect.
func retry(request func(timeout context.Context) error) error {
	timeout, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	for {
		err := request(timeout)
		if !errors.Is(err, dragonboat.ErrSystemBusy) && !errors.Is(err, dragonboat.ErrShardNotReady) {
			return err
		}
		time.Sleep(time.Millisecond)
	}
}

// openSessions returns a session for each caller. Without --sessions they are "no-op" sessions, which only name a shard.
func openSessions(nodes map[uint64]*dragonboat.NodeHost, shards []uint64) []*client.Session {
	sessions := make([]*client.Session, *clients)
	var group sync.WaitGroup
	for caller := range sessions {
		shard := shards[caller%len(shards)]
		node := nodes[leader(shard)]
		if !*usesSessions {
			sessions[caller] = node.GetNoOPSession(shard)
			continue
		}
		group.Go(func() {
			check(retry(func(timeout context.Context) (err error) {
				sessions[caller], err = node.SyncGetSession(timeout, shard)
				return err
			}))
		})
	}
	group.Wait()
	return sessions
}

// readTotal returns the number of votes in all shards.
func readTotal(nodes map[uint64]*dragonboat.NodeHost, shards []uint64) (sum int) {
	for _, shard := range shards {
		check(retry(func(timeout context.Context) error {
			total, err := nodes[leader(shard)].SyncRead(timeout, shard, nil)
			if err == nil {
				sum += total.(int)
			}
			return err
		}))
	}
	return sum
}

// addresses returns an address for each node, with ports that were free just now.
func addresses() map[uint64]string {
	found := map[uint64]string{}
	for id := uint64(1); id <= 3; id++ {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		check(err)
		defer listener.Close()
		found[id] = listener.Addr().String()
	}
	return found
}

// leader returns the node that should lead the shard.
func leader(shard uint64) uint64 { return shard%3 + 1 }

// spreadLeaders waits until every shard is led by leader(shard). It repeats transfers, because they can fail silently.
func spreadLeaders(nodes map[uint64]*dragonboat.NodeHost, shards []uint64) {
	for deadline := time.Now().Add(2 * time.Minute); time.Now().Before(deadline); time.Sleep(100 * time.Millisecond) {
		ready := 0
		for _, shard := range shards {
			id, _, found, err := nodes[leader(shard)].GetLeaderID(shard)
			check(err)
			if found && id == leader(shard) {
				ready++
			} else if found {
				_ = nodes[id].RequestLeaderTransfer(shard, leader(shard))
			}
		}
		if ready == len(shards) {
			return
		}
	}
	check(errors.New("the leaders were not elected and spread within 2 minutes"))
}

// multiplexedTan creates a Tan log in which shards share files. The public factory gives each shard its own file.
type multiplexedTan struct{ config.LogDBFactory }

func (multiplexedTan) Create(
	host config.NodeHostConfig, callback config.LogDBCallback, directories, logDirectories []string,
) (raftio.ILogDB, error) {
	return createMultiplexedTan(struct{}{}, host, callback, directories, logDirectories)
}

// dragonboat does not export this factory. The first parameter is its empty receiver.
//
//go:linkname createMultiplexedTan github.com/lni/dragonboat/v4/internal/tan.multiplexLogFactory.Create
func createMultiplexedTan(
	struct{}, config.NodeHostConfig, config.LogDBCallback, []string, []string,
) (raftio.ILogDB, error)

func newMachine(shard, replica uint64) statemachine.IStateMachine {
	if *votes {
		return voteMachine{counts: newTally()}
	}
	return machine{}
}

// machine is a state machine that does nothing.
type machine struct{}

func (machine) Update(statemachine.Entry) (result statemachine.Result, err error) { return }
func (machine) Lookup(any) (any, error)                                           { return nil, nil }
func (machine) SaveSnapshot(io.Writer, statemachine.ISnapshotFileCollection, <-chan struct{}) error {
	return nil
}
func (machine) RecoverFromSnapshot(io.Reader, []statemachine.SnapshotFile, <-chan struct{}) error {
	return nil
}
func (machine) Close() error { return nil }

// voteMachine is the vote counter. It makes no snapshots.
type voteMachine struct {
	machine
	counts tally
}

func (m voteMachine) Update(entry statemachine.Entry) (statemachine.Result, error) {
	return statemachine.Result{Value: uint64(m.counts.apply(entry.Cmd))}, nil
}

func (m voteMachine) Lookup(any) (any, error) { return m.counts.total(), nil }
