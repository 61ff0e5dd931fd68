package awsdriver

import (
	"context"
	"slices"

	"devctl/api/facts"
	"devctl/internal/clouds/driver"
	"devctl/stacks"
)

// Types of resources on AWS that have no tags, and that cannot be created a second time.
const (
	typeRule        = "aws:ec2/securityGroupRule:SecurityGroupRule"
	typeRoute       = "aws:ec2/route:Route"
	typeAssociation = "aws:ec2/routeTableAssociation:RouteTableAssociation"
	typeReservation = "aws:ec2/subnetCidrReservation:SubnetCidrReservation"
	typeRecord      = "aws:route53/record:Record"
)

const anywhere = "0.0.0.0/0"

// parts finds resources without tags through the resources that they belong to. made are those with the stack's tag, whose
// value begins with prefix. The provider imports parts by other IDs than it saves, so their names or parents show whether they are
// in the state. While a parent is replaced, the old and the new one both have a part with the same name.
func (a Account) parts(ctx context.Context, spec *stacks.Spec, prefix string, made, saved []driver.Resource) ([]driver.Resource, error) {
	var all []driver.Resource
	for _, r := range made {
		var parts []driver.Resource
		var err error
		i := slices.IndexFunc(saved, func(s driver.Resource) bool { return s.Type == r.Type && s.ID == r.ID })
		switch {
		case r.Type == ec2Types["security-group"]:
			parts, err = a.rules(ctx, r, prefix, saved)
		case i < 0: // the engine saves a resource before it creates its parts
		case r.Type == ec2Types["route-table"]:
			parts, err = a.routes(ctx, r, made, saved)
		case r.Type == ec2Types["subnet"] && !hasPart(saved, typeReservation, "subnetId", r):
			parts, err = a.reservations(ctx, r)
		case r.Name == "endpoint" && spec.AWS.HostedZone != "": // a record is saved by the ID that imports it
			parts, err = a.record(ctx, spec, saved[i])
		}
		if err != nil {
			return nil, err
		}
		all = append(all, parts...)
	}
	return all, nil
}

// hasPart reports whether a saved resource of the type names the parent in a property.
func hasPart(saved []driver.Resource, typ, property string, parent driver.Resource) bool {
	return slices.ContainsFunc(saved, func(r driver.Resource) bool { return r.Type == typ && r.Properties[property] == parent.ID })
}

// routes returns a table's route to the internet, and its associations with the stack's own subnets, unless they are saved.
func (a Account) routes(ctx context.Context, table driver.Resource, made, saved []driver.Resource) (found []driver.Resource, err error) {
	now, err := a.Client.RouteTable(ctx, table.ID)
	if slices.Contains(now.Destinations, anywhere) && !hasPart(saved, typeRoute, "routeTableId", table) {
		found = append(found, driver.Resource{Type: typeRoute, Name: "internet", ID: table.ID + "_" + anywhere})
	}
	for _, subnet := range made {
		if slices.Contains(now.Subnets, subnet.ID) && !hasPart(saved, typeAssociation, "subnetId", subnet) {
			found = append(found, driver.Resource{Type: typeAssociation, Name: subnet.Name, ID: subnet.ID + "/" + table.ID})
		}
	}
	return found, err
}

// reservations returns a subnet's range for slots.
func (a Account) reservations(ctx context.Context, subnet driver.Resource) (found []driver.Resource, err error) {
	all, err := a.Client.Reservations(ctx, subnet.ID)
	for _, r := range all {
		if r.Description == facts.SlotRange {
			found = append(found, driver.Resource{Type: typeReservation, Name: subnet.Name, ID: subnet.ID + ":" + r.ID})
		}
	}
	return found, err
}

// record returns the DNS name of the stack, if it only points to the stack's own address.
func (a Account) record(ctx context.Context, spec *stacks.Spec, endpoint driver.Resource) ([]driver.Resource, error) {
	addresses, err := a.addresses(ctx, spec.AWS.HostedZone, spec.Domain)
	if own, _ := endpoint.Properties["publicIp"].(string); !slices.Equal(addresses, []string{own}) {
		return nil, err
	}
	return []driver.Resource{{Type: typeRecord, Name: endpoint.Name, ID: spec.AWS.HostedZone + "_" + spec.Domain + "_A"}}, nil
}
