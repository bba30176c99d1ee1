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

// tally has the votes for each name.
type tally map[string]int

// apply counts an encoded vote, and returns the new count of its name.
func (t tally) apply(command []byte) int {
	var v vote
	check(json.Unmarshal(command, &v))
	t[v.Name]++
	return t[v.Name]
}

func (t tally) total() (sum int) {
	for _, count := range t {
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
	var ballots []vote
	for client := range *clients {
		ballots = append(ballots, vote{"name-" + strconv.Itoa(client), note})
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
