// Calls a running cluster with JSON over HTTP/1.1 and mutual TLS: the example Scheduler, or the gateway of etcd.
//
// It takes the certificates from the current folder, and ends with a line of JSON.
package main

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"sync/atomic"
	"time"
)

var (
	isEtcd    = flag.Bool("etcd", false, "call etcd")
	endpoints = flag.String("endpoints", "", "the members; callers and readers are spread over them")
	queries   = flag.Bool("queries", false, "make linearizable reads in place of writes")
	keys      = flag.Bool("keys", false, "give each write an idempotency key")
	readers   = flag.Int("readers", 0, "the number of streams that follow the writes")
	stalls    = flag.Bool("stalls", false, "let those streams read nothing, and first fill the buffers of their sockets")
)

type connection struct {
	socket *tls.Conn
	input  *bufio.Reader
}

// connect uses no http.Client, whose goroutines would take more processor time than the servers.
func connect(number int, settings *tls.Config) connection {
	members := strings.Split(*endpoints, ",")
	socket, err := tls.Dial("tcp", members[number%len(members)], settings)
	check(err)
	return connection{socket, bufio.NewReader(socket)}
}

// request returns the body of the response, which must have status 200.
func (c connection) request(line, headers, body string) (io.Reader, error) {
	const format = "%s HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n%sContent-Length: %d\r\n\r\n%s"
	if _, err := fmt.Fprintf(c.socket, format, line, headers, len(body), body); err != nil {
		return nil, err
	}
	response, err := http.ReadResponse(c.input, nil)
	if err != nil {
		return nil, err
	}
	if response.StatusCode != http.StatusOK {
		text, _ := io.ReadAll(response.Body)
		return nil, fmt.Errorf("%s: %s %s", line, response.Status, text)
	}
	return response.Body, nil
}

func encoded(text string) string { return base64.StdEncoding.EncodeToString([]byte(text)) }

// call adds a job or a key with this name, or makes a read that finds nothing.
func (c connection) call(name string, size int) error {
	value := strings.Repeat("x", size)
	line, headers, body := "POST /commands", "", fmt.Sprintf(`{"submit":{"spec":"%s"}}`, value)
	switch {
	case *isEtcd && *queries:
		line, body = "POST /v3/kv/range", fmt.Sprintf(`{"key":"%s"}`, encoded("none"))
	case *isEtcd:
		line, body = "POST /v3/kv/put", fmt.Sprintf(`{"key":"%s","value":"%s"}`, encoded("job/"+name), encoded(value))
	case *queries:
		line, body = "POST /queries/OpenJobs", `{"tenant":"raft://service/client/load"}`
	case *keys:
		headers = "Idempotency-Key: " + name + "\r\n"
	}
	response, err := c.request(line, headers, body)
	if err == nil {
		_, err = io.Copy(io.Discard, response)
	}
	return err
}

// follow opens a stream of all later writes, and counts its events in the background.
func (c connection) follow(count *atomic.Int64) {
	line, body, mark := "GET /events", "", []byte("data: ")
	if *isEtcd {
		line, mark = "POST /v3/watch", []byte(`"mod_revision"`)
		body = fmt.Sprintf(`{"create_request":{"key":"%s","range_end":"%s"}}`, encoded("job/"), encoded("job0"))
	}
	stream, err := c.request(line, "", body)
	check(err)
	if *stalls {
		return
	}
	go func() {
		lines := bufio.NewScanner(stream)
		lines.Buffer(nil, 64<<20)
		for lines.Scan() {
			if bytes.HasPrefix(lines.Bytes(), []byte("event: error")) {
				lines.Scan()
				break
			}
			count.Add(int64(bytes.Count(lines.Bytes(), mark)))
		}
		check(fmt.Errorf("a stream has ended: %s %v", lines.Text(), lines.Err()))
	}()
}

func clientSettings() *tls.Config {
	own, err := tls.LoadX509KeyPair("client-load.pem", "client-load-key.pem")
	check(err)
	authority, err := os.ReadFile("ca.pem")
	check(err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(authority)
	return &tls.Config{Certificates: []tls.Certificate{own}, RootCAs: roots, NextProtos: []string{"http/1.1"}}
}

func main() {
	parseOptions()
	settings := clientSettings()
	var eventCount, callCount atomic.Int64
	connections := make([]connection, *clients+*readers)
	for number := range connections {
		connections[number] = connect(number, settings)
		if number >= *clients {
			connections[number].follow(&eventCount)
		}
	}
	start := time.Now()
	call := func(client int) error {
		return connections[client].call(fmt.Sprint(start.UnixNano(), "-", callCount.Add(1)), *valueSize)
	}
	if *stalls {
		// Linux buffers up to 4 MiB for a socket.
		for number := range 50 {
			check(connections[0].call(fmt.Sprint("large-", number), 100_000))
		}
		time.Sleep(5 * time.Second)
	}
	drive(*clients, *seconds/10, call)
	eventsBefore, begin := eventCount.Load(), time.Now()
	_, rate := drive(*clients, *seconds, call)
	events := float64(eventCount.Load()-eventsBefore) / time.Since(begin).Seconds()
	check(json.NewEncoder(os.Stdout).Encode(map[string]float64{"callsPerSecond": rate, "eventsPerSecond": events}))
}
