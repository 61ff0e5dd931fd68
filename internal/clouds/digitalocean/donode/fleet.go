package donode

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strconv"
	"strings"

	"devctl/api"
	"devctl/api/facts"
	"devctl/internal/clouds/aws"
	"devctl/internal/clouds/digitalocean"
	"devctl/internal/controller/fleet"
)

// dropletFleet implements fleet.Fleet.
type dropletFleet struct {
	digitalocean.Workers
	templates facts.DropletTemplates
	spaces    aws.Client
	registry  string // s3://bucket/folder
}

// fleetAt returns a fleet.Open for the API at this URL. spaces returns the URL of Spaces in a region.
func fleetAt(url string, spaces func(region string) string) fleet.Open {
	return func(ctx context.Context, token, secret string) (fleet.Fleet, error) {
		var access facts.FleetAccess
		if err := json.Unmarshal([]byte(secret), &access); err != nil {
			return nil, fmt.Errorf("read the secret %s: %w", facts.FleetSecret, err)
		}
		client := digitalocean.Spaces(access.Region, access.AccessKey, access.SecretKey)
		client.Endpoint = func(string) string { return spaces(access.Region) }
		f := dropletFleet{registry: "s3://" + access.Bucket + "/" + access.Registry, spaces: client}
		text, err := f.read(ctx, facts.FleetObject)
		if err != nil {
			return nil, err
		}
		if err := json.Unmarshal(text, &f.templates); err != nil {
			return nil, fmt.Errorf("read %s: %w", facts.FleetObject, err)
		}
		f.Workers = digitalocean.Workers{API: digitalocean.Client{API: url, Token: token}, Template: f.templates[string(api.RoleWorker)]}
		return f, nil
	}
}

func (f dropletFleet) read(ctx context.Context, name string) ([]byte, error) {
	resp, err := f.spaces.Open(ctx, f.registry+"/"+name)
	if err != nil {
		return nil, fmt.Errorf("read %s in the stack's bucket: %w", name, err)
	}
	defer func() { _ = resp.Body.Close() }()
	return io.ReadAll(resp.Body)
}

func (f dropletFleet) Machines(ctx context.Context) (ids []string, wanted int, err error) {
	all, err := f.List(ctx)
	for _, d := range all {
		ids = append(ids, strconv.FormatInt(d.ID, 10))
	}
	return ids, len(ids), err
}

func (f dropletFleet) Resize(ctx context.Context, count int) error { return f.Grow(ctx, count) }

func (f dropletFleet) Addresses(ctx context.Context) (map[string][]string, error) {
	nodes, err := f.API.Nodes(ctx, f.templates)
	addresses := map[string][]string{}
	for node, droplets := range nodes {
		addresses[node] = nil
		for _, d := range droplets {
			addresses[node] = append(addresses[node], d.Address)
		}
	}
	return addresses, err
}

func (f dropletFleet) Gone(ctx context.Context, id string) (bool, error) { return f.API.Gone(ctx, id) }

func (f dropletFleet) Create(ctx context.Context, node string) error {
	_, err := f.API.Create(ctx, f.templates[node])
	return err
}

// Register changes only this entry. `up` may have added main nodes that are not deployed yet.
func (f dropletFleet) Register(ctx context.Context, main api.Peer) error {
	old, err := f.read(ctx, api.RegistryMains)
	if err != nil {
		return err
	}
	text := regexp.MustCompile(regexp.QuoteMeta(main.Name)+`=[0-9.]+`).ReplaceAllLiteralString(string(old), main.Name+"="+main.Address)
	header := http.Header{"X-Amz-Acl": {"public-read"}, "Cache-Control": {"no-cache"}, "Content-Type": {"text/plain; charset=utf-8"}}
	return f.spaces.Put(ctx, f.registry+"/"+api.RegistryMains, header, strings.NewReader(text), int64(len(text)), api.HashOf(text))
}
