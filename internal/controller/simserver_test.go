package controller

import (
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/base/version"
	"devctl/internal/controller/controllertest"
	"devctl/internal/kinds/kind"
	"devctl/internal/pki"
	"devctl/test/poll"
	"devctl/test/size"
)

// simServer is one of the user's own servers. Its agent counts the controllers' orders, and the test carries them out.
type simServer struct {
	*testAgent
	cluster                    *cluster
	boots                      int
	reboots, releases, crashes atomic.Int32
}

// simStack is three servers with a service, a real etcd and real controllers. The one of main-1 leads.
type simStack struct {
	*cluster
	cli        *api.Client
	deployment api.Deployment
	servers    map[string]*simServer
	stopLeader func()
}

// simNetworks gives each stack its own loopback addresses, because all agents listen on the same port.
var simNetworks atomic.Int32

func startServers(t *testing.T) *simStack {
	size.Long(t, "it waits for the controllers' timers")
	t.Parallel()
	s := &simStack{cluster: newCluster(t, 3), servers: map[string]*simServer{}}
	s.stopLeader = s.control(1, nil)
	s.deployment = controllertest.WorkingMains(1, 2, 3)
	s.deployment.Endpoint = api.EndpointSpec{Platform: api.PlatformServers, Servers: map[string]string{}}
	s.deployment.Services = []api.Service{{Name: "web", Image: "image:1", Instances: 2}}
	network := simNetworks.Add(1)
	for i := range s.deployment.Nodes {
		node := &s.deployment.Nodes[i]
		node.Address = fmt.Sprintf("127.77.%d.%d", network, i+1)
		s.deployment.Endpoint.Servers[node.Name] = node.Address
		server := &simServer{cluster: s.cluster}
		server.listen(*node)
		server.boot(*node)
		s.servers[node.Name] = server
	}
	s.cli = s.admin()
	s.deploy()
	eventuallyStatus(t, s.cli, settled)
	s.control(2, nil)
	s.cli = s.admin()
	return s
}

func (s *simStack) deploy() {
	s.t.Helper()
	req := api.DeployRequest{Deployment: s.deployment, Secrets: testSecrets}
	if _, err := s.cli.Deploy(s.t.Context(), req); err != nil {
		s.t.Fatal(err)
	}
}

func (s *simServer) listen(node api.Identity) {
	t := s.cluster.t
	profile := pki.Profile{CommonName: node.Name, Addresses: []string{node.Address}, Server: true}
	pair, err := s.cluster.ca.Issue(profile, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	cert, err := tls.X509KeyPair([]byte(pair.Cert), []byte(pair.Key))
	if err != nil {
		t.Fatal(err)
	}
	config := &tls.Config{Certificates: []tls.Certificate{cert}}
	listener, err := tls.Listen("tcp", kind.HostPort(node.Address, api.AgentPort), config)
	if err != nil {
		t.Fatal(err)
	}
	routes := http.NewServeMux()
	routes.HandleFunc("POST "+api.PathMaintenance, s.takeOrder)
	routes.HandleFunc(api.PathChaos, func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost {
			s.crashes.Add(1)
		}
		fmt.Fprintf(w, `"life-%d"`, s.crashes.Load())
	})
	agent := &http.Server{Handler: routes}
	go func() { _ = agent.Serve(listener) }()
	t.Cleanup(func() { _ = agent.Close() })
}

func (s *simServer) takeOrder(w http.ResponseWriter, r *http.Request) {
	var order struct{ Action, Boot, ID string }
	if err := json.NewDecoder(r.Body).Decode(&order); err != nil {
		s.cluster.t.Error(err)
	}
	switch order.Action {
	case "install updates":
		installed := api.SystemUpdates{Installed: order.ID}
		s.report(api.System{Boot: order.Boot, RebootDue: time.Now(), SystemUpdates: installed})
	case "reboot":
		s.reboots.Add(1)
	case "continue its shutdown":
		s.releases.Add(1)
	}
	w.WriteHeader(http.StatusNoContent)
}

func (s *simServer) boot(node api.Identity) {
	s.boots++
	s.testAgent = startAgentOf(s.cluster.t, version.Version, s.cluster, node, s.cluster.issue(node.Name, "devctl:main"))
	s.setStopping(false)
}

func (s *simServer) setStopping(stopping bool) {
	s.report(api.System{Boot: fmt.Sprint("boot-", s.boots), Stopping: stopping})
}

func (s *simServer) reboot() {
	s.stop()
	broken := s.broken
	s.boot(s.id)
	for unit := range broken {
		s.crash(unit)
	}
}

// await waits until a count of orders has grown.
func (s *simServer) await(orders *atomic.Int32) {
	s.cluster.t.Helper()
	before := orders.Load()
	poll.Until(s.cluster.t, s.id.Name+" gets an order", func() error {
		if orders.Load() == before {
			return errors.New("none has come")
		}
		return nil
	})
}
