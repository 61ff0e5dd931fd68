package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"reflect"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"devctl/api"
	"devctl/internal/base/backoff"
	"devctl/internal/base/version"
	"devctl/internal/etcd/discovery"
	"devctl/internal/pki"
	"devctl/units"
)

// joining is how many workers join at once.
const joining = 10

// addAgents starts the agents of all nodes.
func (c *cluster) addAgents(ctx context.Context) error {
	nodes := slices.Clone(c.mains)
	for i := range *workers {
		address := fmt.Sprintf("%s.%d.%d", c.prefix, 1+i/200, 1+i%200)
		nodes = append(nodes, api.Identity{Stack: stack, Name: fmt.Sprintf("worker-a%07x", i), Role: api.RoleWorker, Zone: fmt.Sprint(i % 3), Address: address})
	}
	all, ctx := errgroup.WithContext(ctx)
	all.SetLimit(joining)
	for _, id := range nodes {
		all.Go(func() error {
			config, err := c.join(ctx, id)
			if err == nil {
				c.keep(id.Name, func() error { return c.simulate(id, config) })
			}
			return err
		})
	}
	return all.Wait()
}

// join returns the certificate of a node. A worker requests it from its own address, which api.Client cannot choose.
func (c *cluster) join(ctx context.Context, id api.Identity) (*tls.Config, error) {
	if id.Role == api.RoleMain {
		return c.clientTLS(id.Name, "devctl:main")
	}
	bootstrap, err := c.clientTLS("bootstrap-worker", "devctl:bootstrap")
	if err != nil {
		return nil, err
	}
	csr, key, err := pki.NewRequest(id.Name)
	if err != nil {
		return nil, err
	}
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(id.Address)}}
	transport := &http.Transport{TLSClientConfig: bootstrap, DialContext: dialer.DialContext, DisableKeepAlives: true}
	body, _ := json.Marshal(api.JoinRequest{Identity: id, CSR: csr}) // it is plain data
	for range backoff.Ticks(ctx, time.Second) {
		var answer api.JoinResponse
		text, err := call(ctx, transport, http.MethodPost, c.endpoints("https://", api.ControllerPort)[0]+api.PathJoin, body)
		if err == nil {
			err = json.Unmarshal(text, &answer)
		}
		if err == nil {
			return pki.ClientTLS(c.ca.Cert, pki.Pair{Cert: answer.Certificate, Key: key})
		}
		log.Warn("cannot join, retrying", "node", id.Name, "error", err)
	}
	return nil, context.Cause(ctx)
}

func call(ctx context.Context, transport http.RoundTripper, method, url string, body []byte) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	api.SetVersion(req.Header)
	req.Header.Set("Content-Type", "application/json")
	resp, err := transport.RoundTrip(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s answers %s: %s", url, resp.Status, text)
	}
	return text, err
}

// simulate talks to etcd with the code of a real agent. Its units are ready as soon as it has all their files.
func (c *cluster) simulate(id api.Identity, config *tls.Config) error {
	cli, err := discovery.Dial(c.endpoints("https://", memberPort), config)
	if err != nil {
		return err
	}
	defer cli.Close()
	active := func(unit, hash string) api.UnitStatus {
		return api.UnitStatus{Name: unit, Active: "active", Sub: "running", Hash: hash}
	}
	base := api.NodeRecord{Identity: id, ID: id.Name, Version: version.Version, Started: time.Now(), Memory: 4 << 30}
	for _, u := range units.Node(id.Role, units.NodeArgs{}) {
		base.Units = append(base.Units, active(u.Name, ""))
	}
	var record atomic.Pointer[api.NodeRecord]
	record.Store(&base)
	wake, quiet := make(chan struct{}, 1), slog.New(slog.DiscardHandler)
	c.keep(id.Name, func() error {
		return discovery.FollowAssignments(c.ctx, cli, id.Name, quiet, func(all map[string]api.Assignment, revision int64) {
			r, running := base, slices.Clone(base.Units)
			for _, unit := range slices.Sorted(maps.Keys(all)) {
				running = append(running, active(unit, all[unit].Hash))
			}
			r.Units, r.Instances = api.Summarize(running, all, revision)
			if !reflect.DeepEqual(record.Swap(&r), &r) && len(wake) == 0 {
				wake <- struct{}{}
			}
		})
	})
	presence := discovery.Presence{Client: cli, Wake: wake, Log: quiet, Keys: func(now time.Time) (map[string][]byte, error) {
		r := *record.Load()
		r.LastHeartbeat = now
		text, err := json.Marshal(r)
		return map[string][]byte{discovery.NodeKey(id.Name): text}, err
	}}
	return presence.Run(c.ctx)
}
