package awsdriver

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	sdk "github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/route53"
	dns "github.com/aws/aws-sdk-go-v2/service/route53/types"

	"devctl/internal/base/lists"
	"devctl/internal/clouds/aws"
	"devctl/internal/clouds/driver"
	"devctl/stacks"
)

// Zone implements driver.ZoneReader. The SOA record has the zone's name, so listing the records is the only permission that it needs.
func (a Account) Zone(ctx context.Context, spec *stacks.Spec, saved []driver.Resource) (zone driver.Zone, err error) {
	id := spec.AWS.HostedZone
	pages := route53.NewListResourceRecordSetsPaginator(route53.NewFromConfig(a.global("route53")), &route53.ListResourceRecordSetsInput{HostedZoneId: &id})
	for pages.HasMorePages() {
		page, err := pages.NextPage(ctx)
		if errors.As(err, new(*dns.NoSuchHostedZone)) {
			return driver.Zone{}, nil
		}
		if err != nil {
			return zone, fmt.Errorf("list the records of zone %s in Route 53: %w", id, aws.Cause(err))
		}
		for _, set := range page.ResourceRecordSets {
			r := driver.Record{Name: strings.TrimSuffix(sdk.ToString(set.Name), "."), Kind: string(set.Type), Value: valuesOf(set), Type: typeRecord}
			r.Name = strings.Replace(r.Name, `\052`, "*", 1) // Route 53 escapes a wildcard
			r.ID = id + "_" + r.Name + "_" + r.Kind
			r.Import = r.ID
			r.Leads = set.Type == dns.RRTypeA && set.SetIdentifier == nil &&
				slices.ContainsFunc(saved, func(s driver.Resource) bool { return s.Name == "endpoint" && s.Properties["publicIp"] == r.Value })
			if zone.Records = append(zone.Records, r); set.Type == dns.RRTypeSoa {
				zone.Name = r.Name
			}
		}
	}
	return zone, nil
}

func valuesOf(set dns.ResourceRecordSet) string {
	if set.AliasTarget != nil {
		return "alias of " + sdk.ToString(set.AliasTarget.DNSName)
	}
	values := lists.Map(set.ResourceRecords, func(r dns.ResourceRecord) string { return sdk.ToString(r.Value) })
	return strings.Join(values, ", ")
}
