// The shop of vote-benchmark, with commands in JSON. Its output is a number, which is not encoded.
package main

import (
	"encoding/json"
	"flag"
	"fmt"
	"time"
)

var orders = flag.Bool("orders", false, "with --votes: place orders instead of votes")

type orderLine struct {
	Product         string
	Quantity, Cents int
}

type order struct {
	ID, Customer string
	Placed       time.Time
	Lines        []orderLine
	Note         *string `json:",omitempty"`
}

type shopCommand struct{ Place *order }

func newOrder(customer string) shopCommand {
	placed := &order{ID: "123E4567-E89B-12D3-A456-426614174000", Customer: customer, Placed: time.Now()}
	for quantity := 1; quantity <= 3; quantity++ {
		product := fmt.Sprint("product-", quantity, customer[len(customer)-2:])
		placed.Lines = append(placed.Lines, orderLine{product, quantity, 1999})
	}
	return shopCommand{placed}
}

// place applies an encoded order, and returns its price.
func (t tally) place(command []byte) (cents int) {
	var decoded shopCommand
	check(json.Unmarshal(command, &decoded))
	t.counts["orders"]++
	t.latest[decoded.Place.Customer] = decoded.Place
	for _, line := range decoded.Place.Lines {
		t.stock[line.Product] -= line.Quantity
		cents += line.Cents * line.Quantity
	}
	return cents
}
