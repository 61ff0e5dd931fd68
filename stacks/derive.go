package stacks

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"devctl/api"
	"devctl/api/facts"
	"devctl/components"
	"devctl/internal/base/lists"
	"devctl/internal/kinds"
)

// The address plan: offsets from the first address of the network. The gateway is at 1. Offsets are part of the
// machines' identity, so changing one replaces machines in all stacks.
const (
	endpointOffset = 10
	mainOffset     = 10  // main-1 is at 11
	workerOffset   = 20  // worker-1 is at 21
	dataOffset     = 100 // data-1 is at 101
)

const (
	// Balancers is the number of workers that run HAProxy and keepalived, if there are as many. One of them may fail.
	Balancers = 2
	// nodeTimeoutMS is Redis Cluster's node timeout. After a primary dies, its shard accepts writes again after twice
	// this time. With a shorter timeout, a primary that only waits for a busy disk would be replaced.
	nodeTimeoutMS = 2000
	// routerID is keepalived's virtual router ID. It must be unique in a network, and each network has one endpoint.
	routerID = 10
)

// zoneBits is how many bits of an address identify its zone on AWS, where each zone has a subnet. No region has more
// than 8 zones.
const zoneBits = 3

// addressPlan assigns the addresses of a network.
type addressPlan struct {
	netip.Prefix
	zoneBits int // 0: all zones share the network
}

func (s *Spec) plan() addressPlan {
	plan := addressPlan{Prefix: netip.MustParsePrefix(s.Network.CIDR)}
	if s.Provider == ProviderAWS {
		plan.zoneBits = zoneBits
	}
	return plan
}

// at returns the address with this offset from the first one.
func (p addressPlan) at(offset int) string {
	base := p.Addr().As4()
	var address [4]byte
	binary.BigEndian.PutUint32(address[:], binary.BigEndian.Uint32(base[:])+uint32(offset))
	return netip.AddrFrom4(address).String()
}

// zone returns the plan for the i-th zone's part of the network.
func (p addressPlan) zone(i int) addressPlan {
	if p.zoneBits == 0 {
		return p
	}
	bits := p.Bits() + p.zoneBits
	return addressPlan{Prefix: netip.PrefixFrom(netip.MustParseAddr(p.at(i<<(32-bits))), bits)}
}

// slots returns the lower half of a zone's part. In the upper half, the cloud assigns the addresses.
func (p addressPlan) slots() netip.Prefix { return netip.PrefixFrom(p.Addr(), p.Bits()+1) }

// maxData returns how many data nodes fit after dataOffset. The limit is the end of a zone's slots, or else of the
// network, whose last address is the broadcast address.
func (p addressPlan) maxData() int {
	if p.zoneBits > 0 {
		return 1<<(32-p.zone(0).slots().Bits()) - 1 - dataOffset
	}
	return 1<<(32-p.Bits()) - 2 - dataOffset
}

// endpoints returns the addresses that nodes and gateways never use: those up to endpointOffset, and the two between
// the groups.
func (p addressPlan) endpoints() []string {
	var free []string
	for offset := 2; offset <= endpointOffset; offset++ {
		free = append(free, p.at(offset))
	}
	return append(free, p.at(workerOffset), p.at(dataOffset))
}

// zones returns the network's zones for a cloud: those in the spec, and others that nodes have not left yet.
func (s *Spec) zones() []components.Zone {
	names := slices.Clone(s.Network.Zones)
	for _, node := range s.AllNodes() {
		if !slices.Contains(names, node.Zone) {
			names = append(names, node.Zone)
		}
	}
	zones, parts := make([]components.Zone, len(names)), s.parts()
	for i, name := range names {
		zone := s.plan().zone(parts[name])
		zones[i] = components.Zone{Name: name, CIDR: zone.String(), Old: i >= len(s.Network.Zones)}
		if s.plan().zoneBits > 0 {
			zones[i].Slots = zone.slots().String()
		}
	}
	return zones
}

// Facts returns what is true for the stack's provider.
func (s *Spec) Facts() facts.Provider { return facts.For(s.Provider) }

// MainsWork reports whether the stack has no workers, so that its main nodes do their work.
func (s *Spec) MainsWork() bool { return s.Nodes.Worker.Min == 0 && !s.Facts().ElasticWorkers }

// Size returns the minimum number of nodes: Identities and the workers that choose their own names.
func (s *Spec) Size() int { return s.Nodes.Main.Count + s.Nodes.Worker.Min + s.Nodes.Data.Count }

// Identities returns all nodes whose names follow from the spec: main nodes, workers, data nodes, each in slot order.
func (s *Spec) Identities() []api.Identity {
	return slices.Concat(lists.Map(api.Roles(), s.Group)...)
}

// Group returns the nodes of a role in slot order. For workers it returns the minimum number. On clouds it returns no
// workers, because their names depend on their machines. On DigitalOcean addresses are empty, because the cloud assigns
// them.
func (s *Spec) Group(role api.Role) []api.Identity {
	if role == api.RoleWorker && s.Facts().ElasticWorkers {
		return nil
	}
	if role == api.RoleMain && len(s.Servers) > 0 {
		return s.serverNodes()
	}
	size := map[api.Role]int{api.RoleMain: s.Nodes.Main.Count, api.RoleWorker: s.Nodes.Worker.Min, api.RoleData: s.Nodes.Data.Count}[role]
	return s.slots(role, size)
}

// slots returns the first size nodes of a role.
func (s *Spec) slots(role api.Role, size int) []api.Identity {
	offset := map[api.Role]int{api.RoleMain: mainOffset, api.RoleWorker: workerOffset, api.RoleData: dataOffset}[role]
	plan, parts := s.plan(), s.parts()
	nodes := make([]api.Identity, size)
	for i, zone := range s.zonesOf(role, size) {
		nodes[i] = api.Identity{Stack: s.Stack, Name: NodeName(role, i), Role: role, Zone: zone}
		nodes[i].Works = role == api.RoleMain && s.MainsWork()
		if s.Provider != ProviderDigitalOcean {
			nodes[i].Address = plan.zone(parts[zone]).at(offset + i + 1)
		}
	}
	return nodes
}

// Mains returns the main nodes in slot order.
func (s *Spec) Mains() []api.Peer {
	return lists.Map(s.Group(api.RoleMain), func(id api.Identity) api.Peer {
		return api.Peer{Name: id.Name, Address: id.Address}
	})
}

// EndpointName returns the DNS name of the endpoint, or "" if the stack creates none.
func (s *Spec) EndpointName() string {
	if s.AWS.HostedZone == "" && s.DigitalOcean.HostedZone == "" {
		return ""
	}
	return s.Domain
}

// EndpointAddress returns the IPv4 address that moves between the load balancers. It is empty on clouds, which assign
// the address.
// Servers without such an address have the first one's.
func (s *Spec) EndpointAddress() string {
	if len(s.Servers) > 0 {
		return s.clientAddresses()[0]
	}
	if s.Endpoint.Address != "" || s.Facts().MappedEndpoint {
		return s.Endpoint.Address
	}
	return s.plan().at(endpointOffset)
}

// OptionalPorts returns the endpoint's ports that users can turn off, with their keys in the spec.
func (s *Spec) OptionalPorts() map[int]string {
	out := map[int]string{}
	for _, l := range kinds.Listeners(s.wanted()) {
		out[l.Port], _ = parent(l.Setting)
	}
	return out
}

// EndpointPort returns the endpoint's port for Redis clients, or 0 if the stack has no Redis.
func (s *Spec) EndpointPort() int {
	if s.Redis.Shards == 0 {
		return 0
	}
	return s.Endpoint.Port
}

// Bucket returns the region and the name of a cloud stack's own bucket.
func (s *Spec) Bucket() (region, name string) {
	if s.Provider == ProviderDigitalOcean {
		return s.DigitalOcean.Region, s.DigitalOcean.Bucket
	}
	return s.AWS.Region, s.AWS.Bucket
}

// BucketURL returns the URL that nodes use for the stack's own bucket.
func (s *Spec) BucketURL() string {
	region, name := s.Bucket()
	return facts.Of(s.Provider).BucketURL(region, name)
}

// Deployment returns what the nodes run, with the given images. out contains the values that only a cloud knows. If it
// is nil, these values are empty.
func (s *Spec) Deployment(images api.ServiceImages, out *Outputs) api.Deployment {
	if out != nil && len(out.Zones) > 0 {
		placed := *s
		placed.Keep(out.Zones, out.Nodes, nil)
		s = &placed
	}

	d := s.wanted()
	d.Endpoint = s.deployedEndpoint(out)
	d.Nodes = s.deployedNodes(out)
	d.Spares = s.Spares()
	d.Disks = s.disks(out)
	d.Egress = s.destinations()
	d.Architecture = s.deployedArchitecture()
	d.Autoscale = s.Nodes.Worker.autoscale()
	if s.Facts().ElasticWorkers {
		d.Workers = &api.ElasticWorkers{Network: s.Network.CIDR, Min: s.Nodes.Worker.Min}
	}
	if d.Balancer.Shards > 0 {
		d.Redis.Endpoint = d.Endpoint.Address
	}

	d.Images = images
	switch {
	case s.Facts().OwnBucket:
		d.Images.Source = s.BucketURL() + "/" + components.FolderImages
	case s.Facts().Depot:
		d.Images.Source = api.DepotImages
	}
	return d
}

// deployedNodes returns the nodes by name, with the addresses that a cloud has chosen.
func (s *Spec) deployedNodes(out *Outputs) []api.Identity {
	nodes := s.Identities()
	slices.SortFunc(nodes, func(a, b api.Identity) int { return cmp.Compare(a.Name, b.Name) })
	if out == nil || !s.Facts().Rented {
		return nodes
	}

	for i, node := range nodes {
		nodes[i].Address = cmp.Or(node.Address, out.Nodes[node.Name])
	}
	return nodes
}

// deployedEndpoint returns the endpoint, with the address that a cloud has chosen.
func (s *Spec) deployedEndpoint(out *Outputs) api.EndpointSpec {
	endpoint := api.EndpointSpec{
		Address:        s.EndpointAddress(),
		Prefix:         s.plan().Bits(),
		RouterID:       routerID,
		TrustedProxies: s.Endpoint.TrustedProxies,
	}
	if s.Facts().Remote {
		endpoint.Platform = api.Platform(s.Provider)
	}
	if len(s.Servers) > 0 {
		return s.onServers(endpoint)
	}
	if !s.Facts().Rented {
		return endpoint
	}

	if out != nil {
		endpoint.Address = out.Endpoint.Address
	}
	if out != nil && s.Provider == ProviderAWS {
		endpoint.Allocation = out.EndpointID
	}
	if name := s.EndpointName(); name != "" {
		endpoint.Names = []string{name}
	}
	return endpoint
}

// wanted returns the part of the deployment that does not depend on machines.
func (s *Spec) wanted() api.Deployment {
	redis := api.RedisSpec{
		Shards:        s.Redis.Shards,
		Replicas:      s.Redis.Replicas,
		MaxMemory:     int64(s.Redis.MaxMemory),
		NodeTimeoutMS: nodeTimeoutMS,
		MaxLag:        s.Redis.Failover.MaxLag.Seconds(),
		MaxWait:       s.Redis.Failover.MaxWait.Seconds(),
		Open:          s.Redis.Open,
		Engine:        api.Engine(s.Redis.Engine).Stored(),
	}

	balancer := api.BalancerSpec{Instances: min(Balancers, s.Nodes.Worker.Min), Port: s.EndpointPort(), StatsPort: s.Endpoint.StatsPort, TLS: s.Endpoint.TLS}
	balancer.Shards = s.ShardPorts()
	if s.MainsWork() {
		balancer.Instances = s.Nodes.Main.Count
	}

	return api.Deployment{
		Stack:    s.Stack,
		Redis:    redis,
		Balancer: balancer,
		Backups:  s.BackupSchedule(),
		Page:     s.page(),
		MrRedis:  s.MrRedis.Port,
		Settings: s.kindSettings(),
		Apps:     s.AppList(),
	}
}

// disks returns the disks for volumes by node. For previews, those that are not in out yet have a placeholder as their ID.
func (s *Spec) disks(out *Outputs) map[string]api.Disk {
	if len(s.Servers) > 0 {
		return s.serverDisks(out)
	}
	if s.Nodes.Data.Disk == 0 {
		return nil
	}
	disks := map[string]api.Disk{}
	for _, node := range s.Slots(api.RoleData) {
		disks[node.Name] = api.Disk{ID: "new"}
		if out != nil {
			disks[node.Name] = cmp.Or(out.Disks[node.Name], disks[node.Name])
		}
	}
	return disks
}

// ShardPorts returns how many shards have their own port at the endpoint, from api.RedisPort(1). There are none if clients connect
// to the members directly. Those are not reachable on clouds, and have no TLS.
func (s *Spec) ShardPorts() int {
	if s.Facts().Firewall || s.Endpoint.TLS != "" {
		return s.Redis.Shards
	}
	return 0
}

// page returns the limits of the page for the controllers, or nil if there is no page.
func (s *Spec) page() *api.PageSpec {
	if s.Page.Port == 0 {
		return nil
	}
	return &api.PageSpec{
		Port: s.Page.Port, Memory: int64(s.Page.Memory), Connections: s.Page.Connections, Seconds: s.Page.Time.Seconds(),
		PerCaller: s.Page.PerCaller, Total: s.Page.Total,
	}
}

// ControllerSettings returns the settings of a deployment that no unit or file on a node contains, by their keys in the spec.
func ControllerSettings(d api.Deployment) map[string]string {
	seconds := func(n int) string { return Duration(time.Duration(n) * time.Second).String() }
	redis := d.Redis.Complete()
	out := map[string]string{
		"backups.every": "never", "backups.keep": fmt.Sprint(d.Backups.Keep),
		"redis.failover.maxLag": seconds(redis.MaxLag), "redis.failover.maxWait": seconds(redis.MaxWait),
	}

	if a := d.Autoscale; a != nil {
		out["nodes.worker.autoscale"] = fmt.Sprintf("%d to %d workers, cpu %d, upAfter %s, downAfter %s", a.Min, a.Max, a.CPU, seconds(a.UpAfter), seconds(a.DownAfter))
	}

	if d.Backups.Minutes > 0 {
		out["backups.every"] = Duration(d.Backups.Every()).String()
	}
	if d.Backups.Hours != "" {
		out["backups.hours"] = d.Backups.Hours
	}
	if d.Backups.TimeZone != "" {
		out["backups.timeZone"] = d.Backups.TimeZone
	}
	if d.Backups.Folder != "" {
		out["backups.bucket"] = d.Backups.Folder
	}
	if store := d.Backups.Store; store.Endpoint != "" {
		out["backups.endpoint"] = store.Endpoint
		out["backups.region"] = store.SigningRegion()
		out["backups.virtualHosted"] = fmt.Sprint(store.VirtualHosted)
	}

	for key, value := range d.Settings { // only their kind knows whether a unit contains them
		out[strings.TrimPrefix(key, namespace)] = string(value)
	}
	for _, to := range d.Egress { // a file has them too, but only if there are services
		out["egress."+to.Ports.String()] = "[" + strings.Join(to.CIDRs(), ", ") + "]"
	}

	if p := d.Page; p != nil {
		out["page.memory"] = Size(p.Memory).String()
		out["page.connections"] = fmt.Sprint(p.Connections)
		out["page.time"] = seconds(p.Seconds)
		out["page.perCaller"] = fmt.Sprint(p.PerCaller)
		out["page.total"] = fmt.Sprint(p.Total)
	}
	return out
}

// BackupSchedule returns when backups are taken, and how many stay.
func (s *Spec) BackupSchedule() api.BackupSpec {
	every, _ := time.ParseDuration(s.Backups.Every) // 0 if there are no backups
	store := api.ObjectStore{
		Endpoint: strings.TrimSuffix(s.Backups.Endpoint, "/"), Region: s.Backups.Region, VirtualHosted: s.Backups.VirtualHosted,
	}
	return api.BackupSpec{
		Minutes: int(every / time.Minute), Keep: s.Backups.Keep, Hours: s.Backups.Hours, TimeZone: s.Backups.TimeZone,
		Folder: s.BackupFolder(), Store: store,
	}
}

// SnapshotFolder returns where the controllers of a cloud stack store snapshots, as s3://bucket/folder. It is empty if they cannot.
func (s *Spec) SnapshotFolder() string {
	switch {
	case s.Facts().OwnBucket && !facts.Of(s.Provider).Anonymous:
		return s.BucketURL() + "/" + api.BucketSnapshots
	case s.Backups.Bucket != "":
		return s.BackupFolder() + "/" + api.BucketSnapshots
	}
	return ""
}

// BackupFolder returns the location of a cloud stack's backups, as s3://bucket/folder. It is empty if there are none.
func (s *Spec) BackupFolder() string {
	if s.Backups.Bucket == "" {
		return ""
	}
	return "s3://" + s.Backups.Bucket + "/" + s.Stack
}
