package digitalocean

import (
	"context"
	"errors"
	"net/http"

	"devctl/internal/clouds/metadata"
)

// Metadata is the metadata service of droplets.
type Metadata struct {
	Base string // without a slash at the end
}

func (d Metadata) get(ctx context.Context, path string) (string, error) {
	return metadata.Ask(ctx, http.MethodGet, d.Base+"/metadata/v1/"+path, nil)
}

// Machine returns the identity of the machine.
func (d Metadata) Machine(ctx context.Context) (metadata.Machine, error) {
	var m metadata.Machine
	var err error
	for path, into := range map[string]*string{"id": &m.ID, "region": &m.Region, "interfaces/private/0/ipv4/address": &m.Address} {
		if *into, err = d.get(ctx, path); err != nil {
			return metadata.Machine{}, err
		}
	}
	m.Zone = m.Region
	return m.Check()
}

// PublicAddress returns the reserved IP that is assigned to the droplet, or "" if there is none.
func (d Metadata) PublicAddress(ctx context.Context) (string, error) {
	active, err := d.get(ctx, "reserved_ip/ipv4/active")
	if err != nil || active != "true" {
		if errors.Is(err, metadata.ErrNone) {
			err = nil
		}
		return "", err
	}
	return d.get(ctx, "reserved_ip/ipv4/ip_address")
}
