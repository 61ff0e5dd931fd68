// Package dnsrecords keeps the A records of a stack's hosts at the servers that answer.
package dnsrecords

import (
	"cmp"
	"net"
	"slices"
	"strings"

	"github.com/libdns/rfc2136"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/kind"
)

// Kind has no units: the leading controller changes the records.
var Kind = kind.Kind{Keeper: newKeeper, Spec: kind.Spec{Settings: settings}, Health: kind.Health{Conditions: warnings}}

// Keys of the spec.
const (
	Setting         = "devctl:dns"
	SettingProvider = Setting + ".provider"
	SettingZone     = Setting + ".zone"
	SettingServer   = Setting + ".server"
	SettingKey      = Setting + ".key"
)

// Values of SettingProvider.
const (
	Cloudflare = "cloudflare"
	RFC2136    = "rfc2136"
)

// Secret is the stack's secret that allows changes in the zone.
const Secret = "dns-token"

var settings = []kind.Setting{
	{Key: Setting, Want: "a mapping with the keys provider, zone, server and key",
		Doc: "DNS failover: points the A records of the domain and the hostnames at the healthy servers. " +
			"It needs the secret " + Secret + ". Only for the provider servers."},
	{Key: SettingProvider, Default: "", Required: true, Pattern: "^(" + Cloudflare + "|" + RFC2136 + ")$",
		Example: RFC2136, Want: Cloudflare + " or " + RFC2136,
		Doc: "Who serves the zone: cloudflare, or rfc2136 for a name server that accepts dynamic updates."},
	{Key: SettingZone, Default: "", Required: true, Pattern: `^[a-z0-9-]+(\.[a-z0-9-]+)*$`,
		Example: "example.com", Want: "a domain in lower case, for example example.com",
		Doc: "Name of the zone. Hostnames outside it get no records."},
	{Key: SettingServer, Default: "", Pattern: `^[A-Za-z0-9.-]+(:[0-9]{1,5})?$`,
		Example: "ns1.example.com", Want: "a name or an IPv4 address, with an optional port",
		Doc: "Primary name server, for rfc2136. Default port: 53."},
	{Key: SettingKey, Default: "", Pattern: `^[A-Za-z0-9._-]+$`, Example: "devctl", Want: "the name of a TSIG key",
		Doc: "Name of a TSIG key with hmac-sha256 that may update and transfer the zone, for rfc2136."},
}

// Used reports whether the stack keeps records.
func Used(d api.Deployment) bool { return kind.Value[bool](d, Setting) }

// Covers reports whether the stack keeps the records of a host.
func Covers(d api.Deployment, host string) bool {
	return Used(d) && strings.HasSuffix("."+host, "."+kind.Value[string](d, SettingZone))
}

// hostsOf returns the names that get records, sorted.
func hostsOf(d api.Deployment) []string {
	all := slices.Concat(d.Hosts(), d.Endpoint.Names)
	slices.Sort(all)
	return lists.Filter(slices.Compact(all), func(host string) bool { return Covers(d, host) })
}

// ZoneOf returns the zone of a stack that keeps records.
func ZoneOf(d api.Deployment, token string) Zone {
	return Zone{
		provider: providerOf(d, token),
		name:     kind.Value[string](d, SettingZone),
		owner:    owner{stack: d.Stack},
		own:      d.Endpoint.Public(),
	}
}

func providerOf(d api.Deployment, token string) provider {
	if kind.Value[string](d, SettingProvider) == Cloudflare {
		return newCloudflare(token)
	}
	host, port, _ := strings.Cut(kind.Value[string](d, SettingServer), ":")
	return &rfc2136.Provider{
		Server:  net.JoinHostPort(host, cmp.Or(port, "53")),
		KeyName: strings.ToLower(kind.Value[string](d, SettingKey)),
		KeyAlg:  "hmac-sha256",
		Key:     token,
	}
}
