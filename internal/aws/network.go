package aws

import (
	"context"
	"encoding/xml"
	"fmt"
	"net/http"
	"net/url"
)

// Rule is a rule of a security group. It has one of CIDR, PrefixList and Group.
type Rule struct {
	Description string `xml:"description"`
	Egress      bool   `xml:"isEgress"`
	Protocol    string `xml:"ipProtocol"`
	First       int    `xml:"fromPort"` // -1 if the protocol has no ports
	Last        int    `xml:"toPort"`
	CIDR        string `xml:"cidrIpv4"`
	PrefixList  string `xml:"prefixListId"`
	Group       string `xml:"referencedGroupInfo>groupId"`
}

// Rules returns the rules of a security group.
func (c Client) Rules(ctx context.Context, group string) ([]Rule, error) {
	return describe[Rule](ctx, c, "DescribeSecurityGroupRules", "securityGroupRuleSet", url.Values{"Filter.1.Name": {"group-id"}, "Filter.1.Value.1": {group}})
}

// RouteTable has the destinations of a table's routes, and the IDs of the subnets that use it.
type RouteTable struct {
	Destinations []string `xml:"routeSet>item>destinationCidrBlock"`
	Subnets      []string `xml:"associationSet>item>subnetId"`
}

// RouteTable returns a route table. It is empty if the table does not exist.
func (c Client) RouteTable(ctx context.Context, id string) (RouteTable, error) {
	found, err := describe[RouteTable](ctx, c, "DescribeRouteTables", "routeTableSet", url.Values{"Filter.1.Name": {"route-table-id"}, "Filter.1.Value.1": {id}})
	if len(found) == 0 {
		return RouteTable{}, err
	}
	return found[0], nil
}

// Reservation is a reserved range of a subnet.
type Reservation struct {
	ID          string `xml:"subnetCidrReservationId"`
	Description string `xml:"description"`
}

// Reservations returns the reserved IPv4 ranges of a subnet.
func (c Client) Reservations(ctx context.Context, subnet string) ([]Reservation, error) {
	return describe[Reservation](ctx, c, "GetSubnetCidrReservations", "subnetIpv4CidrReservationSet", url.Values{"SubnetId": {subnet}})
}

// Addresses returns the addresses in a name's A record. There are none if the record or the zone is missing or cannot be read.
func (c Client) Addresses(ctx context.Context, zone, name string) ([]string, error) {
	c.Region = globalRegion
	query := url.Values{"name": {name}, "type": {"A"}, "maxitems": {"1"}}
	answer, err := c.do(ctx, route53, http.MethodGet, c.endpoint(route53)+"/2013-04-01/hostedzone/"+zone+"/rrset?"+query.Encode(), nil, nil)
	var page struct {
		First struct {
			Name, Type string
			Values     []string `xml:"ResourceRecords>ResourceRecord>Value"`
		} `xml:"ResourceRecordSets>ResourceRecordSet"`
	}
	if err == nil {
		err = xml.Unmarshal(answer, &page)
	}
	if err != nil && !refusedForGood(err) {
		return nil, fmt.Errorf("look up %s in Route 53: %w", name, err)
	}
	if page.First.Name != name+"." || page.First.Type != "A" { // the list starts at the next record
		return nil, nil
	}
	return page.First.Values, nil
}
