package stacks

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"

	"devctl/components"
	"devctl/internal/kinds/web/dnsrecords"
)

// InZone reports whether a name is that of a DNS zone, or below it.
func InZone(name, zone string) bool { return strings.HasSuffix("."+name, "."+zone) }

// HasHostsAndZone reports whether the stack may have DNS records for its services.
func (s *Spec) HasHostsAndZone() bool { return s.EndpointName() != "" && len(s.Hosts()) > 0 }

// HasRecord reports whether the stack gives a host of its services a DNS record. If the cloud was not asked, it assumes that no other
// record is in the way. It then also takes the parent of devctl:domain for a zone of which the spec only has the ID.
func (s *Spec) HasRecord(host string) bool {
	if s.KeepsRecords() {
		return dnsrecords.Covers(s.HostsDeployment(nil), host)
	}
	if s.EndpointName() == "" {
		return false
	}
	if has, known := s.Records[host]; known && host != s.Domain {
		return has
	}
	assumed := s.Domain
	if _, parent, _ := strings.Cut(s.Domain, "."); strings.Contains(parent, ".") {
		assumed = parent
	}
	return InZone(host, cmp.Or(s.DigitalOcean.HostedZone, assumed))
}

// addRecords registers the DNS records of the hosts, each under its host's name, and adds Outputs.Records.
func (c *Cluster) addRecords(ctx *pulumi.Context, s *Spec, cloud components.Cloud) error {
	namer, hasZones := cloud.(components.Namer)
	if (!hasZones && len(s.Servers) == 0) || len(s.Hosts()) == 0 {
		return nil
	}
	records := map[string]bool{}
	for _, host := range s.Hosts() {
		records[host] = s.HasRecord(host)
		// The endpoint has the record of the domain. On servers, the controllers keep all records.
		if !records[host] || host == s.Domain || !hasZones {
			continue
		}
		if err := namer.Record(ctx, host, host, c.Endpoint.Address); err != nil {
			return fmt.Errorf("DNS record of %s: %w", host, err)
		}
	}
	c.Outputs["records"] = pulumi.ToBoolMap(records)
	return nil
}
