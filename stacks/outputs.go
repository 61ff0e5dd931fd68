package stacks

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"

	"devctl/api"
	"devctl/internal/base/lists"
)

// Outputs are the exports of a stack: everything that you and the deploy stage need to connect to it.
type Outputs struct {
	Controllers []string          `json:"controllers"` // host:port of the controllers' API
	CACert      string            `json:"caCert"`
	AdminCert   string            `json:"adminCert"`
	AdminKey    string            `json:"adminKey"`             // secret
	Secrets     map[string]string `json:"secrets"`              // by the api.Secret… names; all are secret
	ServiceKey  string            `json:"serviceKey,omitempty"` // secret; the generated secrets of services depend on it
	Endpoint    EndpointOutput    `json:"redis"`                // existing states have this key, also without Redis
	StatsURL    string            `json:"statsUrl"`
	// Addresses are those that DNS records should have. They are only set on servers. Endpoint has the first one.
	Addresses []string `json:"addresses,omitempty"`
	// EndpointID identifies the endpoint's address when a load balancer asks the cloud to move it, see
	// components.Endpoint.
	EndpointID string `json:"endpointID,omitempty"`
	// Nodes are the private addresses of main and data nodes by name. They are only set on clouds, where the spec alone
	// does not determine them.
	Nodes map[string]string `json:"nodes,omitempty"`
	// Directory is as in api.AccessFile.
	Directory string `json:"directory,omitempty"`
	// Disks are the disks for volumes by node.
	Disks map[string]api.Disk `json:"disks,omitempty"`
	// Zones are the ranges of the network's zones by name. They are only set if each zone has its own.
	Zones map[string]string `json:"zones,omitempty"`
	// Configs are the hashes of the current Ignition configs by role. An up-to-date machine reports the same hash. They
	// are empty if an older devctl created the stack.
	Configs map[api.Role]string `json:"configs,omitempty"`
	// Published are the ports of the stack's own services that the cloud's firewall lets clients use.
	Published []int `json:"published,omitempty"`
	// PublishedUDP is the same for UDP.
	PublishedUDP []int `json:"publishedUdp,omitempty"`
	// Closed are the published ports that no client can use, as 6379 or 514/udp.
	Closed []string `json:"closed,omitempty"`
	// UsesUDP is set if the firewall lets nodes send UDP to the instances of services.
	UsesUDP bool `json:"usesUdp,omitempty"`
	// Records say for each host of a cloud stack's services whether it has a DNS record from the stack.
	Records map[string]bool `json:"records,omitempty"`
	// Reader is the access key that signs the URLs of private files in the stack's bucket, where machines have no permissions
	// of their own. It can only read this bucket.
	Reader *AccessKey `json:"reader,omitempty"` // secret
	// Images are the cloud's answers to image lookups: IDs by image name.
	Images map[string]string `json:"images,omitempty"`
	// Packages are Spec.Packages of the last update, as in their file.
	Packages string `json:"packages,omitempty"`
	// Build names the devctl whose programs the last update has given to the machines.
	Build string `json:"build,omitempty"`
	// Provisioned is Spec.Provisioned of the last update. It is only set if Pulumi itself has run that update.
	Provisioned string `json:"provisioned,omitempty"`

	CloudIDs
}

// CloudIDs identify a stack's resources on a cloud, so that you can connect your own to them. A field is empty if the
// cloud has no such resources.
type CloudIDs struct {
	VPCID            string              `json:"vpcId,omitempty"`
	SubnetIDs        []string            `json:"subnetIds,omitempty"` // one for each zone of the spec
	RouteTableIDs    []string            `json:"routeTableIds,omitempty"`
	SecurityGroupIDs map[api.Role]string `json:"securityGroupIds,omitempty"`
	RoleARNs         map[api.Role]string `json:"roleArns,omitempty"`
}

// Provisioned returns a hash of what a deployment needs from the cloud besides machines and ports: devctl's images in
// the bucket, and the firewall's outgoing rules.
func (s *Spec) Provisioned(images api.ServiceImages) string {
	return api.HashOf(fmt.Sprint(images, s.destinations()))
}

// Client returns a client for the controllers, which signs in with AdminCert.
func (o *Outputs) Client() (*api.Client, error) {
	return api.AccessFile{Controllers: o.Controllers, CACert: o.CACert, Cert: o.AdminCert, Key: o.AdminKey}.Client()
}

// ClientTLS returns how Redis clients check the endpoint, or nil if it has no TLS. mode is as in api.BalancerSpec.
func (o *Outputs) ClientTLS(mode string) *tls.Config {
	if mode == "" {
		return nil
	}
	config := &tls.Config{RootCAs: x509.NewCertPool(), MinVersion: tls.VersionTLS12}
	config.RootCAs.AppendCertsFromPEM([]byte(o.CACert))
	return config
}

// ClientAddresses returns Addresses, or else the endpoint's only address.
func (o *Outputs) ClientAddresses() []string {
	if len(o.Addresses) > 0 {
		return o.Addresses
	}
	return []string{o.Endpoint.Address}
}

// VaultKey returns ServiceKey, or what an older stack uses in its place.
func (o *Outputs) VaultKey() string { return cmp.Or(o.ServiceKey, o.Secrets[api.SecretRedisAdmin]) }

// AccessKey is an access key for a bucket.
type AccessKey struct {
	ID     string `json:"id"`
	Secret string `json:"secret"`
}

// EndpointOutput is the address of all services, and how Redis clients log in there. Their password is
// Outputs.Secrets[api.SecretRedisApp].
type EndpointOutput struct {
	Address  string `json:"address"`
	Port     int    `json:"port"` // 0 if the stack has no Redis
	Username string `json:"username"`
	TLS      string `json:"tls,omitempty"` // as in api.BalancerSpec; clients check the certificate with Outputs.CACert
}

// outputCACert is an output that every cluster has.
const outputCACert = "caCert"

// outputs returns all outputs. Their names are the JSON names of Outputs.
func (b *builder) outputs() pulumi.Map {
	outputs := pulumi.Map{
		outputCACert: b.authority.CACert,
		"adminCert":  b.authority.AdminCert,
		"adminKey":   pulumi.ToSecret(b.authority.AdminKey),
		"secrets":    pulumi.ToSecret(b.secrets),
		"serviceKey": pulumi.ToSecret(b.serviceKey),
		"configs":    b.configs,
	}

	b.describeEndpoint(outputs)
	b.describeNodes(outputs)
	b.describeNetwork(outputs)
	b.describePorts(outputs)
	b.describeArtifacts(outputs)
	return outputs
}

func (b *builder) describeEndpoint(outputs pulumi.Map) {
	s := b.Spec
	endpoint := b.cluster.Endpoint
	redis := pulumi.Map{
		"address":  endpoint.Address,
		"port":     pulumi.Int(s.EndpointPort()),
		"username": pulumi.String(api.RedisUserApp),
	}
	if s.Endpoint.TLS != "" {
		redis["tls"] = pulumi.String(s.Endpoint.TLS)
	}
	outputs["redis"] = redis

	scheme := api.StatsScheme(s.Endpoint.TLS)
	outputs["statsUrl"] = pulumi.Sprintf("%s://%s:%d/stats", scheme, endpoint.Address, s.Endpoint.StatsPort)
	if s.Facts().MappedEndpoint {
		outputs["endpointID"] = endpoint.ID
	}
	if len(s.Servers) > 0 {
		outputs["addresses"] = pulumi.ToStringArray(s.clientAddresses())
	}
}

func (b *builder) describeNodes(outputs pulumi.Map) {
	mains := b.cluster.Groups[api.RoleMain]
	controllers := pulumi.StringArray{}
	for _, address := range mains.Addresses {
		controllers = append(controllers, pulumi.Sprintf("%s:%d", address, api.ControllerPort))
	}
	outputs["controllers"] = controllers
	if mains.Directory != "" {
		outputs["directory"] = pulumi.String(mains.Directory)
	}

	nodes := pulumi.StringMap{}
	roles := pulumi.StringMap{}
	for role, group := range b.cluster.Groups {
		for i, address := range group.Inside {
			nodes[b.Spec.Slots(role)[i].Name] = address
		}
		if group.RoleARN != nil {
			roles[string(role)] = group.RoleARN
		}
	}
	if len(nodes) > 0 {
		outputs["nodes"] = nodes
	}
	if len(roles) > 0 {
		outputs["roleArns"] = roles
	}

	if data := b.cluster.Groups[api.RoleData]; data != nil && len(data.Disks) > 0 {
		outputs["disks"] = data.Disks
	}
	if len(b.Spec.Servers) > 0 {
		disks := pulumi.Map{}
		for name, disk := range b.Spec.serverDisks(nil) {
			disks[name] = pulumi.Map{"id": pulumi.String(disk.ID), "device": pulumi.String(disk.Device)}
		}
		outputs["disks"] = disks
	}
}

func (b *builder) describeNetwork(outputs pulumi.Map) {
	if b.Spec.plan().zoneBits > 0 {
		zones := pulumi.StringMap{}
		for _, zone := range b.Spec.zones() {
			zones[zone.Name] = pulumi.String(zone.CIDR)
		}
		outputs["zones"] = zones
	}

	network := b.cluster.Network
	if b.Spec.Facts().Rented {
		outputs["vpcId"] = network.ID
	}
	if network.SubnetIDs != nil {
		outputs["subnetIds"] = network.SubnetIDs
		outputs["routeTableIds"] = network.RouteTableIDs
		outputs["securityGroupIds"] = network.SecurityGroupIDs
	}
}

func (b *builder) describePorts(outputs pulumi.Map) {
	s := b.Spec
	if len(s.Published) > 0 {
		outputs["published"] = pulumi.ToIntArray(s.Published)
	}
	if s.UsesUDP {
		outputs["usesUdp"] = pulumi.Bool(true)
		outputs["publishedUdp"] = pulumi.ToIntArray(s.PublishedUDP)
	}
	if closed := s.closedPorts(); len(closed) > 0 {
		outputs["closed"] = pulumi.ToStringArray(lists.Map(closed, api.PortRange.String))
	}
}

func (b *builder) describeArtifacts(outputs pulumi.Map) {
	if b.artifacts.Reader != nil {
		outputs["reader"] = pulumi.ToSecret(b.artifacts.Reader)
	}
	if len(b.artifacts.Lookups) > 0 {
		outputs["images"] = b.artifacts.Lookups
	}

	if len(b.Spec.Packages) > 0 {
		outputs["packages"] = pulumi.String(b.Spec.Packages.String())
	}
	if b.Spec.Build != "" {
		outputs["build"] = pulumi.String(b.Spec.Build)
	}
	if b.Provisioned != "" {
		outputs["provisioned"] = pulumi.String(b.Provisioned)
	}
}

// whenKnown calls made as soon as the outputs are known, long before the machines are ready.
func whenKnown(outputs pulumi.Map, made func(*Outputs)) {
	outputs.ToMapOutput().ApplyT(func(values map[string]any) (string, error) {
		o, err := DecodeOutputs(values)
		if err == nil {
			made(o)
		}
		return "", err
	})
}

// DecodeOutputs decodes the outputs of a finished update. If an output is missing or has the wrong type, it returns an
// error. Then the last update did not finish, or another version of devctl created the stack.
func DecodeOutputs(values map[string]any) (*Outputs, error) {
	// Use JSON, so that only the tags above define the names.
	data, err := json.Marshal(values)
	if err != nil {
		return nil, fmt.Errorf("encode stack outputs: %w", err)
	}
	var o Outputs
	err = json.Unmarshal(data, &o)
	if wrong, found := errors.AsType[*json.UnmarshalTypeError](err); found {
		name, _, _ := strings.Cut(wrong.Field, ".")
		return nil, fmt.Errorf("the stack's output %q is not devctl's: if your program exports it, choose another name", name)
	}
	if err != nil {
		return nil, fmt.Errorf("decode stack outputs: %w", err)
	}

	complete := len(o.Controllers) > 0 && o.CACert != "" && o.AdminCert != "" && o.AdminKey != "" &&
		o.Endpoint.Address != "" && o.StatsURL != "" &&
		!slices.ContainsFunc(secretNames(), func(name string) bool { return o.Secrets[name] == "" })
	if !complete {
		return nil, errors.New("the stack's outputs are incomplete: its last update did not finish")
	}
	return &o, nil
}
