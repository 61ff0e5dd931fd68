package cluster

import (
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"devctl/internal/redis"
)

// node is one line of CLUSTER NODES: a member as seen by another member or by itself.
type node struct {
	id        string
	address   string // host:port at which it listens; empty when the viewer no longer knows it
	port      int    // that it announces
	host      string // that it announces to clients; may be empty
	self      bool   // the viewer itself
	primary   bool
	primaryID string // of a replica
	handshake bool   // just met; the ID is not its own yet
	failing   bool   // some or most members cannot reach it: fail? or fail
	unlinked  bool   // the viewer has no connection to it now
	epoch     uint64 // config epoch; if two primaries claim a slot, the higher one wins
	slots     []slotRange
	marks     []mark // only of the viewer itself
}

// mark is a slot that is moving. It still belongs to its source.
type mark struct {
	slot    int
	leaving bool   // the viewer is the source
	peer    string // ID of the other side
}

// parseNodes reads the answer to CLUSTER NODES.
func parseNodes(text string) ([]node, error) {
	var nodes []node
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		if line == "" {
			continue
		}
		n, err := parseNode(line)
		if err != nil {
			return nil, fmt.Errorf("parse CLUSTER NODES line %q: %w", line, err)
		}
		nodes = append(nodes, n)
	}
	if !slices.ContainsFunc(nodes, func(n node) bool { return n.self }) {
		return nil, fmt.Errorf("parse CLUSTER NODES: no line of %d is the member's own", len(nodes))
	}
	return nodes, nil
}

// parseNode reads one line:
//
//	ID IP:PORT@BUSPORT[,HOSTNAME] FLAG,FLAG PRIMARY-ID|- PING PONG CONFIG-EPOCH LINK [SLOT|FIRST-LAST|[MIGRATION]]...
func parseNode(line string) (node, error) {
	fields := strings.Fields(line)
	if len(fields) < 8 {
		return node{}, fmt.Errorf("%d fields, want at least 8", len(fields))
	}

	n := node{id: fields[0], unlinked: fields[7] == "disconnected"}
	address, rest, _ := strings.Cut(fields[1], "@")
	_, n.host, _ = strings.Cut(rest, ",")
	if a, err := netip.ParseAddrPort(address); err == nil && a.Port() != 0 {
		n.port = int(a.Port())
		n.address = listeningAt(a).String()
	}

	for flag := range strings.SplitSeq(fields[2], ",") {
		switch flag {
		case "myself":
			n.self = true
		case "master":
			n.primary = true
		case "handshake":
			n.handshake = true
		case "noaddr":
			n.address = ""
		case "fail?", "fail":
			n.failing = true
		}
	}

	if fields[3] != "-" {
		n.primaryID = fields[3]
	}
	var err error
	if n.epoch, err = strconv.ParseUint(fields[6], 10, 64); err != nil {
		return node{}, fmt.Errorf("config epoch %q is not a number", fields[6])
	}

	for _, field := range fields[8:] {
		slots, peer, leaving := strings.Cut(strings.Trim(field, "[]"), "->-")
		if !leaving {
			slots, peer, _ = strings.Cut(slots, "-<-")
		}
		span, err := parseRange(slots)
		if err != nil {
			return node{}, err
		}
		if peer != "" {
			n.marks = append(n.marks, mark{span.first, leaving, peer})
		} else {
			n.slots = append(n.slots, span)
		}
	}
	return n, nil
}

func parseRange(field string) (slotRange, error) {
	from, to, isRange := strings.Cut(field, "-")
	if !isRange {
		to = from
	}
	first, err1 := strconv.Atoi(from)
	last, err2 := strconv.Atoi(to)
	if err1 != nil || err2 != nil || first < 0 || first > last || last >= redis.SlotCount {
		return slotRange{}, fmt.Errorf("%q is not a slot or a range of slots", field)
	}
	return slotRange{first, last}, nil
}
