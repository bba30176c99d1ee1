// Counters in NATS JetStream, for Benchmarks/measure: three server processes, mutual TLS, and a counter
// stream with three replicas that syncs every write. Each increment has an id, so that a repetition is not counted twice.
//
// It needs Linux, and nats-server 2.12 or later in PATH. Benchmarks/get-peers builds it.
package main

import (
	"bufio"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

var port = flag.Int("port", 22120, "the servers listen on the 13 ports above this one")

func main() {
	parseOptions()
	if *data == "" {
		check(errors.New("name a new directory with --data"))
	}
	// The servers are killed when the thread ends that has started them.
	runtime.LockOSThread()
	certificatePEM, keyPEM := certificate()
	servers := startServers(certificatePEM, keyPEM)
	pair, err := tls.X509KeyPair(certificatePEM, keyPEM)
	check(err)
	config := &tls.Config{Certificates: []tls.Certificate{pair}, RootCAs: x509.NewCertPool(), ServerName: "127.0.0.1"}
	config.RootCAs.AppendCertsFromPEM(certificatePEM)
	var connections []*connection
	for number := range 4 {
		connections = append(connections, connect(number, config))
	}
	connections[0].createStream()

	answers := make([]chan string, *clients)
	for client := range answers {
		answers[client] = make(chan string, 1)
	}
	increment := func(client int) error {
		connections[client%len(connections)].increment(answers[client])
		if answer := <-answers[client]; !strings.Contains(answer, `"val":`) {
			return fmt.Errorf("an increment has failed: %s", answer)
		}
		return nil
	}
	time.AfterFunc(time.Duration(3**seconds+60)*time.Second, func() { check(errors.New("an increment got no answer")) })
	drive(*clients, max(*seconds/4, 1), increment)
	used := processorSeconds(servers)
	count, rate := drive(*clients, *seconds, increment)
	used = processorSeconds(servers) - used
	_, alone := drive(1, *seconds, increment)
	for _, server := range servers {
		check(server.Process.Kill())
		server.Wait()
	}
	check(json.NewEncoder(os.Stdout).Encode(
		map[string]float64{"increments": rate, "incrementTime": used * 1e6 / count, "oneCaller": alone}))
}

func startServers(certificatePEM, keyPEM []byte) (servers []*exec.Cmd) {
	folder, err := filepath.Abs(*data)
	check(err)
	check(os.Mkdir(folder, 0o700))
	check(os.WriteFile(folder+"/certificate.pem", certificatePEM, 0o600))
	check(os.WriteFile(folder+"/key.pem", keyPEM, 0o600))
	secure := fmt.Sprintf("tls { cert_file: %[1]q, ca_file: %[1]q, key_file: %[2]q, verify: true }",
		folder+"/certificate.pem", folder+"/key.pem")
	for id := 1; id <= 3; id++ {
		own := fmt.Sprintf("%s/%d", folder, id)
		check(os.WriteFile(own+".conf", fmt.Appendf(nil, `server_name: n%d
listen: 127.0.0.1:%d
jetstream { store_dir: %q, max_file: 2G, sync_interval: always }
%s
cluster { name: c, listen: 127.0.0.1:%d, no_advertise: true, %[4]s
  routes: ["nats://127.0.0.1:%[6]d", "nats://127.0.0.1:%d", "nats://127.0.0.1:%d"] }
`, id, *port+id, own, secure, *port+10+id, *port+11, *port+12, *port+13), 0o600))
		server := exec.Command("nats-server", "-c", own+".conf")
		server.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
		check(server.Start())
		servers = append(servers, server)
	}
	return servers
}

// processorSeconds adds up the time of the servers and of this process.
func processorSeconds(servers []*exec.Cmd) (seconds float64) {
	processes := []int{os.Getpid()}
	for _, server := range servers {
		processes = append(processes, server.Process.Pid)
	}
	for _, process := range processes {
		status, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", process))
		check(err)
		_, rest, _ := strings.Cut(string(status), ") ")
		for _, field := range strings.Fields(rest)[11:13] {
			ticks, err := strconv.ParseFloat(field, 64)
			check(err)
			seconds += ticks / 100
		}
	}
	return seconds
}

// A connection to the first server. Requests that wait leave in one write.
type connection struct {
	inbox    string
	outgoing chan string
	waiting  sync.Map
}

var serial atomic.Int64

func connect(number int, config *tls.Config) *connection {
	address := fmt.Sprintf("127.0.0.1:%d", *port+1)
	plain, err := net.Dial("tcp", address)
	for attempt := 0; err != nil && attempt < 300; attempt++ {
		time.Sleep(100 * time.Millisecond)
		plain, err = net.Dial("tcp", address)
	}
	check(err)
	// The server greets before the handshake.
	_, err = bufio.NewReader(plain).ReadString('\n')
	check(err)
	secure := tls.Client(plain, config)
	c := &connection{inbox: fmt.Sprintf("in%d.", number), outgoing: make(chan string, 4096)}
	c.outgoing <- "CONNECT {\"verbose\":false,\"headers\":true,\"no_responders\":true}\r\nSUB " + c.inbox + "* 1\r\n"
	go c.write(bufio.NewWriterSize(secure, 1<<16))
	go c.read(bufio.NewReaderSize(secure, 1<<16))
	return c
}

func (c *connection) write(writer *bufio.Writer) {
	for text := range c.outgoing {
		writer.WriteString(text)
		if len(c.outgoing) == 0 {
			check(writer.Flush())
		}
	}
}

// read ends with the connection.
func (c *connection) read(reader *bufio.Reader) {
	for {
		line, err := reader.ReadString('\n')
		if err != nil {
			return
		}
		switch fields := strings.Fields(line); fields[0] {
		case "PING":
			c.outgoing <- "PONG\r\n"
		case "MSG", "HMSG":
			size, err := strconv.Atoi(fields[len(fields)-1])
			check(err)
			body := make([]byte, size+2)
			_, err = io.ReadFull(reader, body)
			check(err)
			if answer, isAwaited := c.waiting.LoadAndDelete(fields[1]); isAwaited {
				answer.(chan string) <- string(body)
			}
		}
	}
}

// increment takes 1,024 counters in turn.
func (c *connection) increment(answer chan string) {
	number := serial.Add(1)
	id := strconv.FormatInt(number, 10)
	inbox, head := c.inbox+id, "NATS/1.0\r\nNats-Incr: +1\r\nNats-Msg-Id: "+id+"\r\n\r\n"
	c.waiting.Store(inbox, answer)
	size := strconv.Itoa(len(head))
	c.outgoing <- "HPUB c.user-" + strconv.FormatInt(number%1024, 10) + " " + inbox + " " + size + " " + size + "\r\n" +
		head + "\r\n"
}

// ask returns nothing if no answer arrives, as happens before the servers have a leader.
func (c *connection) ask(subject, body string) string {
	inbox, answer := c.inbox+strconv.FormatInt(serial.Add(1), 10), make(chan string, 1)
	c.waiting.Store(inbox, answer)
	c.outgoing <- fmt.Sprintf("PUB %s %s %d\r\n%s\r\n", subject, inbox, len(body), body)
	select {
	case text := <-answer:
		return text
	case <-time.After(time.Second):
		return ""
	}
}

// createStream returns when the first server leads the stream, so that no call is passed on.
func (c *connection) createStream() {
	var answer string
	for range 200 {
		answer = c.ask("$JS.API.STREAM.CREATE.c",
			`{"name":"c","subjects":["c.*"],"num_replicas":3,"storage":"file","allow_msg_counter":true}`)
		if strings.Contains(answer, `"leader":"n1"`) {
			return
		}
		if strings.Contains(answer, `"leader":"n`) {
			c.ask("$JS.API.STREAM.LEADER.STEPDOWN.c", `{"placement":{"preferred":"n1"}}`)
		}
		time.Sleep(300 * time.Millisecond)
	}
	check(fmt.Errorf("the first server does not lead the stream: %s", answer))
}
