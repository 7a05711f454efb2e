package viewtest

import (
	"fmt"
	"strings"
	"time"

	"bellwether/controller/api"
	"bellwether/tui/view"
)

// Now is the time in the clusters.
var Now = time.Date(2026, 5, 4, 3, 2, 1, 0, time.UTC)

// Odd are names as an enemy or an accident makes them: with what controls a
// terminal, wide, from right to left, with heaps of marks, and very long.
var Odd = []string{
	"\x1b[2J\x1b]8;;http://example.org\x07x\x1b]8;;\x07\r\n\tend",
	"日本語の名前はとても広い",
	"\u202eמספר\u202c שלום",
	"e" + strings.Repeat("\u0301", 50),
	"ก" + strings.Repeat("\u0e33", 60),
	strings.Repeat("हिन्दी ❤\ufe0f", 9),
	strings.Repeat("long ", 60),
	"\xff\xfe\x00",
}

// Small is a cluster of three nodes in order, with a P-, an I- and an S-CSCF each,
// seen by an administrator.
func Small() view.Context { return cluster(3) }

// Large is one of 20 nodes and 64 workers.
func Large() view.Context {
	c := cluster(20)
	for i := range 4 {
		w := c.Status.Workers[3*i]
		w.ID += "b"
		w.Group += 1000
		w.Serving = w.ID
		c.Status.Workers = append(c.Status.Workers, w)
	}
	return c
}

// Troubled is Small after n3 went away: its groups are served by their standbys,
// and there are alarms, one of them acknowledged.
func Troubled() view.Context {
	c := Small()
	s := &c.Status
	s.Nodes[2].Connected, s.Nodes[2].Holder = false, "n1"
	for i := range s.Workers {
		switch w := &s.Workers[i]; {
		case w.Node == "n3":
			w.Serving, w.Standby, w.Synced, w.Sync, w.Epoch = w.Standby, "", false, "none", w.Epoch+1
		case w.Standby[1:] == "3":
			w.Synced, w.Sync, w.Lag = false, "away", 12
		}
	}
	s.Alarms = []api.Alarm{
		{Code: "node_away", Severity: "critical", Node: "n3", Since: Now.Add(-95 * time.Second), Key: "node_away:n3@n1",
			Text: "node n3 is not reached by the others", WhatToDo: "see whether the machine runs and its network works; start the node if it was stopped"},
		{Code: "no_standby", Severity: "warning", Node: "n1", Since: Now.Add(-93 * time.Second), Key: "no_standby:s3@n1",
			Text: "the group of s3 has no standby", WhatToDo: "bring node n3 back, or add a worker of its kind on another node"},
		{Code: "clock_off", Severity: "warning", Node: "n2", Since: Now.Add(-50 * time.Hour), Key: "clock_off@n2", Known: "root@n1",
			Text: "the clock of n2 differs by 1.2 s", WhatToDo: "see that a time service runs on n2"},
	}
	return c
}

// cluster is one of n nodes in order.
func cluster(n int) view.Context {
	s := api.Status{
		Cluster: "3f1c", Name: "example", Domain: "example.org", Node: "n1", Version: "1.0", Leader: "n1", Term: 7, Quorum: true,
		Subscribers: 1000 * n, Rates: api.Rates{Calls: 4.2 * float64(n), Registrations: 11.5 * float64(n), Messages: 1234.5}, Alarms: []api.Alarm{}, Refused: map[string]uint64{}, Received: 123456,
	}
	loads := map[string][]float64{}
	for i := 1; i <= n; i++ {
		node := fmt.Sprintf("n%d", i)
		s.Nodes = append(s.Nodes, api.Node{
			Name: node, Address: fmt.Sprintf("192.0.2.%d:7400", i), Service: fmt.Sprintf("192.0.2.%d", 100+i),
			Controller: i <= 5, Votes: i <= 5, Leader: i == 1, Connected: true, Version: "1.0",
		})
		for k, kind := range []string{"p-cscf", "i-cscf", "s-cscf"} {
			id := func(i int) string { return fmt.Sprintf("%c%d", kind[0], i) }
			w := api.Worker{
				ID: id(i), Kind: kind, Node: node, Group: uint32(3*i + k), Serving: id(i), Standby: id(i%n + 1), Synced: true, Sync: "synced", Epoch: 4,
				Users: 300 + 7*i, Load: float64(i%7) / 4, Connected: true,
			}
			switch kind {
			case "i-cscf": // they have no users
				w.Users = 0
			case "s-cscf": // only they keep calls
				calls := 10 + i
				w.Calls = &calls
				s.Users, s.Calls = s.Users+w.Users, s.Calls+calls
			}
			for x := range 60 {
				loads[w.ID] = append(loads[w.ID], w.Load*float64(x%10)/10)
			}
			s.Workers = append(s.Workers, w)
		}
	}
	return view.Context{Now: Now, Status: s, At: Now, Access: api.Access{Who: "root@n1", Role: api.Administrator}, Loads: loads, History: history(s), Width: 116, Height: 37}
}
