package scheduler

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/kind"
	"devctl/units"
)

// New chooses a node, an address and ports for every instance. Instances keep what they have, if they can.
func New(d api.Target, current []api.Assignment, others Tenants) *Schedule {
	servers := map[string]*Server{} // by service
	d.Services = slices.Clone(d.Services)
	for _, s := range others.Servers {
		d.Services = append(d.Services, s.Service)
		servers[s.Service.Name] = &s
	}
	p := remember(d, current, others)
	var all []Instance
	var crowded []int // those that share a node with an instance of their service
	for _, service := range d.Services {
		server := servers[service.Name]
		nodes, instance := NodesFor(d, service), service.OfInstance
		if server != nil {
			nodes, instance = d.VolumeNodes(), server.Copy
		}
		p.nodes[service.Name] = nodes
		for _, number := range numbers(service, nodes, current) {
			i := Instance{Service: instance(number), Number: number, Server: server}
			p.keep(&i)
			if moves := p.move(&i); i.Node.Name != "" {
				if !moves && p.shared(&i, i.Node) {
					crowded = append(crowded, len(all))
				}
				p.count(&i, 1)
			}
			all = append(all, i)
		}
	}
	for n := range all { // only now is it known which nodes have room
		p.follow(&all[n])
	}
	for _, n := range crowded {
		p.spread(&all[n])
	}
	for n := range all {
		if p.choose(&all[n]) {
			p.connect(&all[n])
		}
	}
	p.Instances = slices.DeleteFunc(all, func(i Instance) bool { return i.Node.Name == "" })
	return p
}

// Run returns the instance for a run of a task. It returns false if no node can run it.
func (p *Schedule) Run(s api.Service, run api.Run) (Instance, bool) {
	i := Instance{Service: s, Node: api.Identity{Name: run.Node}, Reach: api.Instance{Run: run.Number}}
	if len(s.Volumes) > 0 && p.d.Facts().Disks {
		i.Node = append(NodesFor(p.d, s), api.Identity{})[0] // the first with a disk, if there is one
	}
	i.Node.Name = cmp.Or(p.home(s), p.volumes[p.locality[s.Name].Volume], i.Node.Name)
	if i.Node.Name == "" || LacksData(p.d, s) {
		return i, false
	}
	p.claimVolumes(&i)
	return i, true
}

// Schedule knows what instances had before, and what they have got so far.
type Schedule struct {
	Instances []Instance // in the order of their services; the copies of servers are last
	Waiting   bool       // an instance waits for a spare

	d         api.Target
	before    map[string][]api.Assignment // by unit; an instance that moves has two
	last      map[string]api.Assignment   // any version, by the name of the instance
	had       map[spot]bool               // nodes with an instance of a service
	nodes     map[string][]api.Identity   // that can run a service
	volumes   map[string]string           // their nodes
	locality  map[string]Locality         // by service
	sharing   []api.Service               // those with several volumes
	addresses map[string]string           // by service
	taken     map[any]bool                // addresses, and ports of instances
	users     map[nodePort]string         // names of instances, or of what listens on all nodes
	published map[int]bool                // ports of the endpoint
	address   netip.Addr                  // those before it are taken
	port      int                         // likewise
	readyPort int                         // those after it are taken
	instances map[spot]int
	reserved  map[string]int64 // by node
}

// spot is a zone or a node, for one service or for all.
type spot struct{ service, zone, node string }

// remember returns a schedule without instances that knows the current ones.
func remember(d api.Target, current []api.Assignment, others Tenants) *Schedule {
	p := &Schedule{
		d: d, before: map[string][]api.Assignment{}, last: map[string]api.Assignment{}, had: map[spot]bool{}, nodes: map[string][]api.Identity{}, volumes: map[string]string{},
		addresses: map[string]string{}, taken: map[any]bool{}, users: map[nodePort]string{}, instances: map[spot]int{}, reserved: map[string]int64{},
		address: netip.MustParsePrefix(units.ServiceNetwork).Addr().Next(), port: api.FirstInstancePort, readyPort: api.LastInstancePort,
	}
	for _, a := range current {
		if a.Instance == nil || a.Once() {
			continue
		}
		here := spot{service: a.Service, node: a.Node}
		p.before[a.Unit], p.had[here] = append(p.before[a.Unit], a), true
		name := Instance{Service: api.Service{Name: a.Service}, Number: a.Instance.Number}.Name()
		if !a.Retires() {
			p.last[name] = a
		}
		p.addresses[a.Service], p.taken[a.Instance.Address] = a.Instance.Address, true
		for _, port := range slices.AppendSeq(NodePorts(a), maps.Values(a.Instance.UDP)) {
			p.taken[port], p.users[nodePort{a.Node, port}] = true, name
		}
	}
	for name, location := range d.Volumes {
		p.volumes[name], _ = api.SplitLocation(location)
	}
	for _, n := range d.Nodes {
		p.reserved[n.Name] = others.Held(n.Name)
	}
	for port, user := range others.Ports {
		p.users[nodePort{port: port}] = user
	}
	p.reservePublished(current)
	p.locality = others.Locality
	p.sharing = slices.DeleteFunc(api.VolumeUsers(d.Services), func(s api.Service) bool { return len(s.Volumes) < 2 })
	known := announced(current)
	for _, s := range d.Services {
		// A singleton has no instance while it moves.
		if address := known[s.Name]; address != "" && p.addresses[s.Name] == "" && !p.taken[address] {
			p.addresses[s.Name], p.taken[address] = address, true
		}
	}
	return p
}

// open reports whether a node responds and takes instances.
func (p *Schedule) open(n api.Identity) bool {
	return !slices.Contains(p.d.Silent, n.Name) && !slices.Contains(p.d.Drained, n.Name) &&
		!slices.Contains(p.d.Suspects, n.Name)
}

// avoids reports whether an instance should be on another node.
func (p *Schedule) avoids(i *Instance, n api.Identity) bool {
	s := &i.Service
	drained := slices.Contains(p.d.Drained, n.Name) && !s.Global
	silent := slices.Contains(p.d.Silent, n.Name) && !p.waitsFor(i, n)
	suspect := slices.Contains(p.d.Suspects, n.Name) && mayRunTwice(i)
	return (drained || silent || suspect) && slices.ContainsFunc(p.nodes[s.Name], p.open) || p.strands(i, n)
}

// mayRunTwice reports whether an instance can start elsewhere while its node may still run it.
func mayRunTwice(i *Instance) bool {
	return i.Server == nil && len(i.Service.Volumes) == 0 && !i.Service.Singleton && !i.Service.Global
}

// waitsFor reports whether an instance accepts a node that does not respond. Most accept one that still boots, or they
// would all start on the first node of a new stack.
func (p *Schedule) waitsFor(i *Instance, n api.Identity) bool {
	switch s := &i.Service; {
	case i.Server != nil, len(s.Volumes) == 0 && (s.Singleton || p.d.Workers != nil && !s.Global):
		return false
	case s.Global, len(s.Volumes) == 0 && p.locality[s.Name].Volume != "": // for the latter, see strands
		return true
	case len(s.Volumes) > 0 && i.Number > 1: // it could never leave the node of another instance
		return true
	}
	return !slices.Contains(p.d.Lost, n.Name)
}

// keep gives an instance the node and the ports that it has. Without volumes, it leaves a node that it avoids.
func (p *Schedule) keep(i *Instance) {
	nodes, movable := p.nodes[i.Service.Name], len(i.Service.Volumes) == 0
	for _, a := range p.before[i.Unit()] {
		at := slices.IndexFunc(nodes, func(n api.Identity) bool { return n.Name == a.Node })
		unfenced := i.Service.Singleton && !a.Instance.Singleton && slices.Contains(p.d.Silent, a.Node) // it may still run there
		if at >= 0 && (unfenced || !movable || !p.avoids(i, nodes[at])) && (i.Node.Name == "" || p.shared(i, i.Node) && !p.shared(i, nodes[at])) {
			i.Node, i.Reach = nodes[at], *a.Instance
		}
	}
}

// move gives an instance the worker that was chosen for it because of the load. It reports whether there is one that takes it.
func (p *Schedule) move(i *Instance) bool {
	if len(p.d.Scaled.Moves) == 0 || len(i.Service.Volumes) > 0 || i.Service.Global {
		return false
	}
	nodes, to := p.nodes[i.Service.Name], p.d.Scaled.Moves[i.Name()]
	at := slices.IndexFunc(nodes, func(n api.Identity) bool { return n.Name == to })
	if at < 0 || !p.open(nodes[at]) {
		return false
	}
	i.Node, i.Reach = nodes[at], api.Instance{}
	for _, a := range p.before[i.Unit()] {
		if a.Node == to {
			i.Reach = *a.Instance
		}
	}
	return true
}

// follow gives a version that starts before the old one stops the old one's node, if it can stay there.
func (p *Schedule) follow(i *Instance) {
	if !i.Service.StartFirst || i.Node.Name != "" || len(p.before[i.Unit()]) > 0 {
		return
	}
	nodes, last := p.nodes[i.Service.Name], p.last[i.Name()].Node
	at := slices.IndexFunc(nodes, func(n api.Identity) bool { return n.Name == last })
	if at >= 0 && (i.Service.Global || p.open(nodes[at])) && !p.lacksRoom(i, nodes[at]) && !p.shared(i, nodes[at]) {
		i.Node = nodes[at]
		p.count(i, 1)
	}
}

// shared reports whether a node has an instance of the same service already, and i could leave it.
func (p *Schedule) shared(i *Instance, n api.Identity) bool {
	return len(i.Service.Volumes) == 0 && p.instances[spot{service: i.Service.Name, node: n.Name}] > 0
}

// spread moves an instance to a node that has room, and no instance of its service.
func (p *Schedule) spread(i *Instance) {
	vacant := slices.DeleteFunc(slices.Clone(p.nodes[i.Service.Name]), func(n api.Identity) bool {
		return p.shared(i, n) || p.had[spot{service: i.Service.Name, node: n.Name}] || !p.open(n) || !p.hasData(i, n) || i.Server == nil && p.lacksRoom(i, n)
	})
	if len(vacant) > 0 {
		p.count(i, -1)
		i.Node, i.Reach = p.best(i, vacant), api.Instance{}
		p.count(i, 1)
	}
}

// lacksRoom reports whether a node is known to have too little memory for an instance.
func (p *Schedule) lacksRoom(i *Instance, n api.Identity) bool {
	size, known := p.d.Sizes[n.Name]
	return known && i.Reserved() > 0 && size-p.reserved[n.Name] < i.Reserved() && !i.Service.Global
}

// choose gives an instance the node with its volumes, or else the best one. It returns false if there is none. On another node than
// that of its volumes, it would start without its data.
func (p *Schedule) choose(i *Instance) bool {
	nodes, kept := p.nodes[i.Service.Name], i.Node.Name
	if home := p.home(i.Service); home != "" {
		nodes = slices.DeleteFunc(slices.Clone(nodes), func(n api.Identity) bool { return n.Name != home })
	} else if i.Server != nil && i.Server.PerNode > 0 && kept == "" {
		nodes = slices.DeleteFunc(slices.Clone(nodes), func(n api.Identity) bool {
			return p.instances[spot{service: i.Service.Name, node: n.Name}] >= i.Server.PerNode
		})
		p.Waiting = p.Waiting || len(nodes) == 0
	}
	switch {
	case len(nodes) == 0, i.Server == nil && LacksData(p.d, i.Service):
		i.Node = api.Identity{}
		return false
	case !kind.HasNode(nodes, kept):
		if i.Node = p.best(i, nodes); p.needsSpare(i) {
			i.Node, p.Waiting = api.Identity{}, true
			return false
		}
		p.count(i, 1)
	}
	return true
}

// home returns the node that a service's volumes tie it to, or "" if there is none yet.
func (p *Schedule) home(s api.Service) string {
	return VolumeHome(p.sharing, p.volumes, s.Volumes...)
}

// VolumeHome returns the node of one of these volumes. If none has a node, it returns that of a volume which some service mounts
// together with them, or else "". nodes are by volume.
func VolumeHome(services []api.Service, nodes map[string]string, volumes ...api.Volume) string {
	for seen := 0; seen < len(volumes); seen++ {
		name := volumes[seen].Name
		if nodes[name] != "" {
			return nodes[name]
		}
		for _, s := range services {
			for _, v := range s.Volumes {
				if Mounts(s.Volumes, name) && !Mounts(volumes, v.Name) {
					volumes = append(slices.Clip(volumes), v)
				}
			}
		}
	}
	return ""
}

// Mounts reports whether one of the volumes has this name.
func Mounts(volumes []api.Volume, name string) bool {
	return slices.ContainsFunc(volumes, func(v api.Volume) bool { return v.Name == name })
}

// claimVolumes puts the volumes of an instance on its node.
func (p *Schedule) claimVolumes(i *Instance) {
	for _, v := range i.Service.Volumes {
		i.Reach.Volumes, p.volumes[v.Name] = append(i.Reach.Volumes, v.Name), i.Node.Name
	}
	i.setDisk(p.d)
}

// best returns the best of these nodes for an instance. It has enough memory, and few instances of the service are in its zone
// and on it. Apart from that, a server takes the fullest node, so that the others have room for a large one. Other instances take the
// emptiest. A server's first replica is never next to its primary if there is another node, even a silent or a full one: copies
// do not move later.
func (p *Schedule) best(i *Instance, nodes []api.Identity) api.Identity {
	rank := func(n api.Identity) [7]int {
		free := p.d.Sizes[n.Name] - p.reserved[n.Name]
		lacks, inZone, last := p.lacksRoom(i, n), p.instances[spot{service: i.Service.Name, zone: n.Zone}], p.instances[spot{node: n.Name}]
		if i.Service.Global { // one on each worker
			inZone = 0
		}
		if i.Server != nil && len(p.d.Sizes) > 0 {
			lacks, last = free < i.Reserved(), int(free)
		}
		avoided, onNode := p.avoids(i, n), p.instances[spot{service: i.Service.Name, node: n.Name}]
		drained, together := avoided && slices.Contains(p.d.Drained, n.Name), i.Server != nil && i.Number == 2 && onNode > 0
		return [...]int{kind.Bit(drained), kind.Bit(together), kind.Bit(avoided), kind.Bit(lacks), inZone, onNode, last}
	}
	best, least := nodes[0], rank(nodes[0])
	for _, n := range nodes[1:] {
		if r := rank(n); slices.Compare(r[:], least[:]) < 0 {
			best, least = n, r
		}
	}
	return best
}

// count adds an instance to the load of its node, or with -1 takes it away.
func (p *Schedule) count(i *Instance, by int) {
	p.instances[spot{service: i.Service.Name, zone: i.Node.Zone}] += by
	p.instances[spot{service: i.Service.Name, node: i.Node.Name}] += by
	p.instances[spot{node: i.Node.Name}] += by
	p.reserved[i.Node.Name] += int64(by) * i.Reserved()
}

// frontPage returns the first site that leads to a service, unless a check decides or it only speaks HTTP/2.
func frontPage(s api.Service) api.Site {
	site, found := lists.Find(s.Sites, func(site api.Site) bool { return !site.Redirects() })
	port := s.PortOf(site)
	onlyHTTP2 := slices.ContainsFunc(s.Ports, func(p api.ServicePort) bool { return p.Target == port && p.HTTP2 })
	if !found || onlyHTTP2 || s.Check != nil {
		return api.Site{}
	}
	return api.Site{Host: site.Host, Path: site.Path, Port: port}
}

// predecessor returns where an instance that changes its node still serves its front page, or nothing.
func (p *Schedule) predecessor(i *Instance) netip.AddrPort {
	old := p.last[i.Name()]
	if old.Instance == nil || old.Node == i.Node.Name || i.Reach.FrontPage.Host == "" {
		return netip.AddrPort{}
	}

	node, _ := lists.Find(p.d.Nodes, func(n api.Identity) bool { return n.Name == old.Node })
	address, err := netip.ParseAddr(node.Address)
	port := old.Instance.PortFor(i.Reach.FrontPage)
	if err != nil || port == 0 || slices.Contains(p.d.Silent, old.Node) {
		return netip.AddrPort{}
	}
	return netip.AddrPortFrom(address, uint16(port))
}

// connect gives an instance its volumes, its address and its ports.
func (p *Schedule) connect(i *Instance) {
	s := &i.Service
	for ; p.addresses[s.Name] == "" && i.Server == nil; p.address = p.address.Next() {
		if !p.taken[p.address.String()] {
			p.addresses[s.Name] = p.address.String()
		}
	}
	had := i.Reach
	i.Reach = api.Instance{Number: i.Number, Address: p.addresses[s.Name], Listens: s.Ports, Singleton: s.Singleton}
	i.Reach.SitePorts = lists.Union(lists.Map(s.Sites, s.PortOf))
	i.Reach.FrontPage = frontPage(*s)
	i.Reach.Predecessor = p.predecessor(i)
	p.claimVolumes(i)
	next := func() int {
		if i.Server != nil {
			return p.takePort(i, new(i.Server.scattered(i.Number)), 1)
		}
		return p.takePort(i, &p.port, 1)
	}
	i.Reach.Ports = p.portsOf(i, s.Ports, had.Ports, next)
	if len(s.UDP) > 0 {
		i.Reach.UDP = p.portsOf(i, s.UDP, had.UDP, next)
	}
	if ChecksFirst(*s) {
		i.Reach.ReadyPorts = p.portsOf(i, s.Ports, had.ReadyPorts, func() int { return p.takePort(i, &p.readyPort, -1) })
	}
	i.Unchecked = had.Ports != nil && had.ReadyPorts == nil
	i.Assigned = p.last[i.Name()].Node != ""
}

// ChecksFirst reports whether new containers of a service leave their clients to the others until they have passed their check.
func ChecksFirst(s api.Service) bool {
	return (s.Health != nil || s.Check != nil) && len(s.Ports) > 0 && !s.Singleton
}

// numbers returns the numbers of a service's instances. A global service keeps those on the workers that stay, so that nothing
// moves when another worker goes.
func numbers(s api.Service, workers []api.Identity, current []api.Assignment) []int {
	var out []int
	for _, a := range current {
		if !s.Global {
			break
		}
		hosts := func(w api.Identity) bool { return w.Name == a.Node }
		if a.Service == s.Name && a.Instance != nil && !a.Once() && slices.ContainsFunc(workers, hosts) && !slices.Contains(out, a.Instance.Number) {
			out = append(out, a.Instance.Number)
		}
	}
	for number := 1; len(out) < s.Instances; number++ {
		if !slices.Contains(out, number) {
			out = append(out, number)
		}
	}
	slices.Sort(out)
	return out[:s.Instances]
}
