package rehearsal

import (
	"fmt"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/network/hostnet"
	"devctl/test/knot"
	"devctl/test/rehearsal/machine"
	"devctl/test/rehearsal/network"
)

// listThree adds two servers to the spec.
func (s *shop) listThree() {
	s.nodes["main-2"] = s.rent(secondServer)
	s.nodes["main-3"] = s.rent(thirdServer)
	s.listServers()
}

func (s *shop) installThree() {
	s.initOne()
	s.listThree()
	s.install()
}

func (s *shop) grow() {
	s.listThree()
	if said := s.must("up"); !s.managesDNS && !strings.Contains(said, "devctl:dns") {
		s.T.Error("up does not say how clients can avoid a lost server")
	}
}

// closeLinks drops WireGuard's packets in front of a server, as a hoster's firewall would.
func (s *shop) closeLinks(server *machine.Server) (open func()) {
	const table = "table inet hoster { chain in { type filter hook prerouting priority -300; udp dport %d drop; }; }"
	s.Sh(server, fmt.Sprintf("echo '"+table+"' | nft --file -", hostnet.Port))
	return func() { s.Sh(server, "nft delete table inet hoster") }
}

func (s *shop) refuseClosedLink() {
	first := s.nodes["main-1"]
	defer s.closeLinks(first)()
	s.listThree()
	said, err := s.run("up")
	s.wantRefusal(said, err, fmt.Sprint("UDP port ", hostnet.Port), "main-1 ("+first.IPv4+") and main-3")
	if strings.Contains(said, "between main-2 (") {
		s.T.Error("up blames a link that works")
	}
}

func (s *shop) manageRecords() {
	key := strings.Split(knot.Key, ":") // algorithm, name, secret
	s.set("dns", map[string]string{"provider": "rfc2136", "zone": "test", "server": s.zone.Address(), "key": key[1]})
	s.setSecret("dns-token", key[2])
	s.must("up")
	s.Until("the first A records", func() error { return s.zone.Check(shopHost, s.living()...) })
	s.managesDNS = true
}

// checkRecords waits until the shop's A records are those of the living servers, if devctl manages them.
func (s *shop) checkRecords() {
	if s.managesDNS {
		s.Until("the A records", func() error { return s.zone.Check(shopHost, s.living()...) })
	}
}

// lose cuts the power of a server. The others must take orders.
func (s *shop) lose(name string) {
	s.waitHealthy()
	s.Check(s.nodes[name].Kill())
	s.waitFor("the loss of "+name, func(st api.Status) bool { return slices.Contains(st.Lost(), name) })
	s.checkData()
}

func (s *shop) loseForAWhile(name string, meanwhile ...func()) {
	s.lose(name)
	for _, do := range meanwhile {
		do()
	}
	s.Check(s.nodes[name].PowerOn())
}

func (s *shop) replaceDead() {
	if spare := s.rent(spareServer); s.nodes["main-3"] != spare {
		s.lose("main-3")
		s.nodes["main-3"] = spare
		s.listServers()
		said, err := s.run("up")
		s.wantRefusal(said, err, "--allow-replace main-3")
	}
	s.must("up", "--allow-replace", "main-3")
	s.checkPendingKernel()
}

func (s *shop) addFourth() {
	s.nodes["main-4"] = s.rent(extraServer)
	s.listServers()
	s.must("up")
}

func (s *shop) removeFourth() {
	delete(s.nodes, "main-4")
	s.listServers()
	s.must("up", "--allow-replace", "main-4")
	s.checkReturned(s.rent(extraServer))
}

// moveAddress changes to an address that keepalived moves, and loses the server that has it.
func (s *shop) moveAddress() {
	address, _ := network.OnLAN(50)
	s.address = address
	s.set("endpoint", map[string]any{"address": address})
	s.Net.Resolve(shopHost, address)
	s.must("up")
	s.checkOrders(address)
	st := s.waitFor("a server with the address", func(st api.Status) bool { return s.nodes[st.Endpoint.Holder] != nil })
	s.Sh(s.nodes[st.Endpoint.Holder], "ip address show dev eth0 | grep -F "+address)
	s.loseForAWhile(st.Endpoint.Holder, func() { s.checkOrders(address) })
}

// rebootAddressHolder moves the address, and the primary with it.
func (s *shop) rebootAddressHolder() {
	st := s.waitHealthy()
	holder := st.Endpoint.Holder
	if primaryNode(st) != holder {
		s.must("postgres", "switchover", "shop", "--to", holder)
	}
	s.failsNothing("a reboot of the server with the address", func() { s.must("reboot", holder) })
}

func (s *shop) chaos() {
	server := s.nodes["main-2"]
	s.Sh(server, "touch /run/before-chaos")
	s.Until("a plan", func() error {
		_, err := s.Try("chaos", "node", "main-2", "-s", "prod")
		return err
	})
	if report := s.must("chaos", "node", "main-2", "--run", "--down=20s"); strings.Contains(report, "without a fault") {
		s.T.Error("a probe was skipped")
	}
	s.Sh(server, "test ! -e /run/before-chaos")
}
