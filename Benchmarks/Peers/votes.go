// The vote counter of docs/library/tutorial.md for hashicorp/raft, with commands in JSON. `hashicorp --votes` runs it, and
// vote-benchmark is the same program on swift-raft.
package main

import (
	"encoding/json"
	"math/rand"
	"strconv"
	"time"

	"github.com/hashicorp/raft"
)

type vote struct{ Name, Note string }

// tally has the votes for each name. It makes no snapshots.
type tally struct {
	machine
	counts map[string]int
}

func (t tally) Apply(entry *raft.Log) any {
	if entry.Type != raft.LogCommand {
		return nil
	}
	var v vote
	check(json.Unmarshal(entry.Data, &v))
	t.counts[v.Name]++
	return t.counts[v.Name]
}

func (t tally) ApplyBatch(entries []*raft.Log) []any {
	results := make([]any, len(entries))
	for i, entry := range entries {
		results[i] = t.Apply(entry)
	}
	return results
}

// voter returns a function that votes once for a client's own name.
func voter(leader *raft.Raft) func(client int) error {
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
	return func(client int) error {
		command, err := json.Marshal(ballots[client])
		if err != nil {
			return err
		}
		return leader.Apply(command, 5*time.Second).Error()
	}
}
