package externalbalancer

import (
	"context"
	"encoding/json"
	"os"
	"slices"
	"strconv"
	"time"

	"devctl/api"
	"devctl/internal/api/nodecall"
	"devctl/internal/base/backoff"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/kind"
	"devctl/units"
)

// A server that has lost its links to the others reaches neither their instances nor a primary. But it cannot tell that
// from their death, after which it is the last one that serves anything. So it asks through the load balancer whether
// another server answers visitors.

// peersFile is a file of the proxy, so the agent has it without etcd.
var peersFile = units.Config(units.ServicesProxyName, "balancer.json")

// peers is the content of the peersFile.
type peers struct {
	Host      string   `json:"host"`      // one of the stack's
	Addresses []string `json:"addresses"` // of all servers, in their own network
}

// Files returns what the servers need to notice that they are cut off.
func Files(d api.Deployment) []api.File {
	host, found := lists.Find(d.Hosts(), func(host string) bool { return !api.IsWildcard(host) })
	if !Used(d) || !found || len(d.Nodes) < 2 {
		return nil
	}
	addresses := lists.Map(d.Nodes, func(n api.Identity) string { return n.Address })
	text, _ := json.Marshal(peers{Host: host, Addresses: addresses}) // it is plain data
	return []api.File{{Path: peersFile, Mode: 0o444, Content: string(text) + "\n", Live: true}}
}

const (
	linkPause = 2 * time.Second
	// sureLooks is how many looks in a row must agree before a server leaves or returns.
	sureLooks = 2
)

// isCutOff reports whether a server reaches no other, although one of them serves.
func isCutOff(ctx context.Context, n kind.Node) bool {
	var all peers
	text, _ := os.ReadFile(peersFile) // most stacks have none
	if json.Unmarshal(text, &all) != nil {
		return false
	}
	answers := func(address string) bool { return address != n.Address && !nodecall.IsSilent(ctx, address) }
	if slices.ContainsFunc(all.Addresses, answers) {
		return false
	}
	trial := Trial{Address: all.Host + ":" + strconv.Itoa(api.HTTPSPort), TLS: true, Host: all.Host}
	return trial.reachesOther(ctx, n.Name, 3*len(all.Addresses))
}

// reachesOther reports whether another server than this one answers one of some requests.
func (t Trial) reachesOther(ctx context.Context, server string, requests int) bool {
	for range requests {
		arrival, err := t.probe(ctx)
		if err == nil && arrival.Server != "" && arrival.Server != server {
			return true
		}
	}
	return false
}

// awaitCutOff waits until a server is cut off, or no longer is.
func awaitCutOff(ctx context.Context, n kind.Node, want bool) {
	agreeing := 0
	for range backoff.Ticks(ctx, linkPause) {
		agreeing++
		if isCutOff(ctx, n) != want {
			agreeing = 0
		}
		if agreeing == sureLooks {
			return
		}
	}
}
