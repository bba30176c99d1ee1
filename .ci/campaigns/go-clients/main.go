// Five clients of etcd's Go library share two locks, an election, accounts and a watch for a while, whatever happens to the
// servers. Prints what each did, and exits with 1 if one of its promises was broken.
//
//	go-clients SECONDS CA CERT KEY ENDPOINT...
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.etcd.io/etcd/server/etcdserver/api/v3lock/v3lockpb"
)

const clients = 5

var broken int32

func check(holds bool, format string, values ...interface{}) {
	if !holds {
		atomic.StoreInt32(&broken, 1)
		fmt.Printf("BROKEN: "+format+"\n", values...)
	}
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}

// A session whose lease ends although it is kept alive would let others in.
func session(client *clientv3.Client, end context.Context) *concurrency.Session {
	for {
		session, err := concurrency.NewSession(client, concurrency.WithTTL(10))
		if err == nil {
			go func() {
				<-session.Done()
				check(end.Err() != nil, "the lease of a session ended")
			}()
			return session
		}
	}
}

// Holders of the lock add to a key. A change that arrives after its sender has lost the lock is refused.
func lock(client *clientv3.Client, end context.Context, holders, rounds *int32) {
	mutex := concurrency.NewMutex(session(client, end), "lock")
	for end.Err() == nil {
		if mutex.Lock(end) != nil {
			continue
		}
		check(atomic.AddInt32(holders, 1) == 1, "two clients hold the lock")
		round := strconv.Itoa(int(atomic.AddInt32(rounds, 1)))
		for {
			put, err := client.Txn(context.Background()).If(mutex.IsOwner()).
				Then(clientv3.OpGet("round"), clientv3.OpPut("round", round)).Commit()
			if err != nil {
				continue // perhaps it was made: it can be repeated
			}
			check(put.Succeeded, "the holder has lost the lock")
			if before := put.Responses[0].GetResponseRange().Kvs; put.Succeeded && len(before) > 0 {
				n, _ := strconv.Atoi(string(before[0].Value))
				now, _ := strconv.Atoi(round)
				check(n == now-1 || n == now, "round %d follows %d", now, n)
			}
			break
		}
		atomic.AddInt32(holders, -1)
		for mutex.Unlock(context.Background()) != nil {
		}
	}
}

// The same with the lock service, whose servers wait for the client.
func lockRemotely(client *clientv3.Client, end context.Context, holders, rounds *int32) {
	service, lease := v3lockpb.NewLockClient(client.ActiveConnection()), int64(session(client, end).Lease())
	for end.Err() == nil {
		lock, err := service.Lock(end, &v3lockpb.LockRequest{Name: []byte("remote"), Lease: lease})
		if err != nil {
			continue // perhaps it is held: the next call with the same lease tells
		}
		check(atomic.AddInt32(holders, 1) == 1, "two clients hold the lock of the service")
		atomic.AddInt32(rounds, 1)
		time.Sleep(time.Millisecond)
		atomic.AddInt32(holders, -1)
		for err = errors.New("locked"); err != nil; {
			_, err = service.Unlock(context.Background(), &v3lockpb.UnlockRequest{Key: lock.Key})
		}
	}
}

func lead(client *clientv3.Client, end context.Context, leaders, terms *int32) {
	election := concurrency.NewElection(session(client, end), "election")
	for end.Err() == nil {
		if election.Campaign(end, "me") != nil {
			continue
		}
		check(atomic.AddInt32(leaders, 1) == 1, "two clients lead")
		atomic.AddInt32(terms, 1)
		time.Sleep(20 * time.Millisecond)
		atomic.AddInt32(leaders, -1)
		for election.Resign(context.Background()) != nil {
		}
	}
}

// Moves money between accounts. The sum stays the same, and every transfer counts itself.
func transfer(client *clientv3.Client, end context.Context, from int, done, unknown *int32) {
	for n := 0; end.Err() == nil; n++ {
		_, err := concurrency.NewSTM(client, func(stm concurrency.STM) error {
			a, b := fmt.Sprint("account/", from), fmt.Sprint("account/", (from+1+n%(clients-1))%clients)
			for key, change := range map[string]int{a: -1, b: 1, "transfers": 1} {
				value, _ := strconv.Atoi(stm.Get(key))
				stm.Put(key, strconv.Itoa(value+change))
			}
			return nil
		})
		if err == nil {
			atomic.AddInt32(done, 1)
		} else {
			atomic.AddInt32(unknown, 1)
		}
	}
}

func main() {
	seconds, err := strconv.Atoi(os.Args[1])
	must(err)
	ca, err := os.ReadFile(os.Args[2])
	must(err)
	authorities := x509.NewCertPool()
	authorities.AppendCertsFromPEM(ca)
	certificate, err := tls.LoadX509KeyPair(os.Args[3], os.Args[4])
	must(err)
	security := &tls.Config{RootCAs: authorities, Certificates: []tls.Certificate{certificate}}
	connect := func() *clientv3.Client {
		client, err := clientv3.New(clientv3.Config{Endpoints: os.Args[5:], TLS: security, DialTimeout: 5 * time.Second,
			DialKeepAliveTime: 2 * time.Second, DialKeepAliveTimeout: 2 * time.Second})
		must(err)
		return client
	}
	end, cancel := context.WithTimeout(context.Background(), time.Duration(seconds)*time.Second)
	defer cancel()
	var all sync.WaitGroup
	run := func(body func()) {
		all.Add(1)
		go func() { defer all.Done(); body() }()
	}
	var remoteHolders, remoteRounds int32
	var holders, rounds, leaders, terms, done, unknown int32
	for n := 0; n < clients; n++ {
		n, client := n, connect()
		run(func() { lock(client, end, &holders, &rounds) })
		run(func() { lockRemotely(client, end, &remoteHolders, &remoteRounds) })
		run(func() { lead(client, end, &leaders, &terms) })
		run(func() { transfer(client, end, n, &done, &unknown) })
	}

	// One client counts in a key; another one watches it, and must see every acknowledged value, once and in order.
	writer, watcher := connect(), connect()
	acknowledged, last := map[int]bool{}, int64(0)
	start, err := writer.Put(end, "watched", "0")
	must(err)
	run(func() {
		for n := 1; end.Err() == nil; n++ {
			put, err := writer.Put(context.Background(), "watched", strconv.Itoa(n))
			if err == nil {
				acknowledged[n], last = true, put.Header.Revision
			}
		}
	})
	seen, order, newest := map[int]bool{}, 0, int64(0)
	watching, stop := context.WithCancel(context.Background())
	watched := make(chan struct{})
	go func() {
		defer close(watched)
		for answer := range watcher.Watch(watching, "watched", clientv3.WithRev(start.Header.Revision+1)) {
			check(answer.Err() == nil || watching.Err() != nil, "the watch ended: %v", answer.Err())
			for _, event := range answer.Events {
				n, _ := strconv.Atoi(string(event.Kv.Value))
				check(n > order && event.Kv.ModRevision > newest, "the watch reports %d after %d", n, order)
				seen[n], order = true, n
				atomic.StoreInt64(&newest, event.Kv.ModRevision)
			}
		}
	}()
	all.Wait()
	for wait := time.Now(); atomic.LoadInt64(&newest) < last && time.Since(wait) < 10*time.Second; {
		time.Sleep(10 * time.Millisecond)
	}
	stop()
	<-watched
	for n := range acknowledged {
		check(seen[n], "the watch did not report %d", n)
	}

	sum, transfers := 0, 0
	accounts, err := writer.Get(context.Background(), "account/", clientv3.WithPrefix())
	must(err)
	for _, account := range accounts.Kvs {
		value, _ := strconv.Atoi(string(account.Value))
		sum += value
	}
	count, err := writer.Get(context.Background(), "transfers")
	must(err)
	transfers, _ = strconv.Atoi(string(count.Kvs[0].Value))
	check(sum == 0, "the accounts have %d", sum)
	check(transfers >= int(done) && transfers <= int(done+unknown), "%d transfers, but %d were acknowledged and %d are unknown",
		transfers, done, unknown)
	check(remoteRounds > 0, "nobody got the lock of the service")
	fmt.Printf("locks held %d and %d times, %d terms of leaders, %d transfers, %d changes watched\n", rounds, remoteRounds, terms, done, len(seen))
	os.Exit(int(broken))
}
