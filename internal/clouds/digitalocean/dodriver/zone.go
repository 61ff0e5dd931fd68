package dodriver

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"devctl/internal/clouds/driver"
	"devctl/stacks"
)

// Zone implements driver.ZoneReader.
func (a Account) Zone(ctx context.Context, spec *stacks.Spec, saved []driver.Resource) (driver.Zone, error) {
	zone := driver.Zone{Name: spec.DigitalOcean.HostedZone}
	all, exists, err := a.API.AllRecords(ctx, zone.Name)
	if !exists {
		return driver.Zone{}, err
	}
	for _, r := range all {
		id := strconv.Itoa(r.ID)
		zone.Records = append(zone.Records, driver.Record{
			Name: strings.TrimPrefix(strings.ToLower(r.Name)+"."+zone.Name, "@."), Kind: r.Type, Value: r.Data,
			Leads: r.Type == "A" && slices.ContainsFunc(saved, func(s driver.Resource) bool { return s.Type == typeAddress && s.ID == r.Data }),
			Type:  typeRecord, ID: id, Import: zone.Name + "," + id,
		})
	}
	return zone, nil
}
