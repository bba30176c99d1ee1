// The vote counter of docs/library/tutorial.md, with commands in JSON. `hashicorp --votes` and `dragonboat --votes` run
// it, and vote-benchmark is the same program on swift-raft.
package main

import (
	"encoding/json"
	"flag"
	"fmt"
	"math/rand"
	"strconv"
)

var votes = flag.Bool("votes", false, "run the vote counter instead of a state machine that does nothing")

type vote struct{ Name, Note string }

// tally is the state of the vote counter, or with --orders that of the shop.
type tally struct {
	// counts has the votes for each name, or the number of orders.
	counts map[string]int
	latest map[string]*order
	stock  map[string]int
}

func newTally() tally { return tally{map[string]int{}, map[string]*order{}, map[string]int{}} }

// apply counts an encoded vote, and returns the new count of its name.
func (t tally) apply(command []byte) int {
	if *orders {
		return t.place(command)
	}
	var v vote
	check(json.Unmarshal(command, &v))
	t.counts[v.Name]++
	return t.counts[v.Name]
}

func (t tally) total() (sum int) {
	for _, count := range t.counts {
		sum += count
	}
	return sum
}

// measureVotes lets each client vote for its own name, and prints the report. It fails if a vote was lost or counted
// twice. It calls readTotal once, after the last vote was acknowledged.
func measureVotes(propose func(client int, command []byte) error, readTotal func() int) {
	// Letters need no escapes in JSON.
	letters := make([]byte, *valueSize)
	for i := range letters {
		letters[i] = byte('a' + rand.Intn(26))
	}
	note := string(letters)
	var ballots []any
	for client := range *clients {
		name := "name-" + strconv.Itoa(client)
		if *orders {
			ballots = append(ballots, newOrder(name))
		} else {
			ballots = append(ballots, vote{name, note})
		}
	}

	result, warmUpCount := measure(func(client int) error {
		command, err := json.Marshal(ballots[client])
		if err != nil {
			return err
		}
		return propose(client, command)
	})

	acknowledged := warmUpCount + result.Count
	if counted := readTotal(); counted != acknowledged {
		check(fmt.Errorf("%d votes were acknowledged, but %d were counted", acknowledged, counted))
	}
	result.print()
}
