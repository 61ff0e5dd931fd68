package aws

import (
	"context"
	"net/url"
	"slices"
)

// Rule is a rule of a security group. It has one of CIDR, CIDRv6, PrefixList and Group.
type Rule struct {
	Description string `xml:"description"`
	Egress      bool   `xml:"isEgress"`
	Protocol    string `xml:"ipProtocol"`
	First       int    `xml:"fromPort"` // -1 if the protocol has no ports
	Last        int    `xml:"toPort"`
	CIDR        string `xml:"cidrIpv4"`
	CIDRv6      string `xml:"cidrIpv6"`
	PrefixList  string `xml:"prefixListId"`
	Group       string `xml:"referencedGroupInfo>groupId"`
}

// Rules returns the rules of a security group.
func (c Client) Rules(ctx context.Context, group string) ([]Rule, error) {
	return c.describe[Rule](ctx, "DescribeSecurityGroupRules", "securityGroupRuleSet", url.Values{"Filter.1.Name": {"group-id"}, "Filter.1.Value.1": {group}})
}

// RouteTable has the destinations of a table's routes, and the IDs of the subnets that use it.
type RouteTable struct {
	Destinations []string `xml:"routeSet>item>destinationCidrBlock"`
	Subnets      []string `xml:"associationSet>item>subnetId"`
}

// RouteTable returns a route table. It is empty if the table does not exist.
func (c Client) RouteTable(ctx context.Context, id string) (RouteTable, error) {
	found, err := c.describe[RouteTable](ctx, "DescribeRouteTables", "routeTableSet", url.Values{"Filter.1.Name": {"route-table-id"}, "Filter.1.Value.1": {id}})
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
	return c.describe[Reservation](ctx, "GetSubnetCidrReservations", "subnetIpv4CidrReservationSet", url.Values{"SubnetId": {subnet}})
}

// Tag is a tag in EC2.
type Tag struct {
	Key   string `xml:"key"`
	Value string `xml:"value"`
}

// Address is an Elastic IP.
type Address struct {
	Pool    string `xml:"publicIpv4Pool"`
	Service string `xml:"serviceManaged"`
	Tags    []Tag  `xml:"tagSet>item"`
}

// Addresses returns the region's Elastic IPs that count against the account's quota.
func (c Client) Addresses(ctx context.Context) ([]Address, error) {
	all, err := c.describe[Address](ctx, "DescribeAddresses", "addressesSet", url.Values{})
	return slices.DeleteFunc(all, func(a Address) bool { return a.Pool != "amazon" || a.Service != "" }), err
}
