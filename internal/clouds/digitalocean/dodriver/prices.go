package dodriver

import (
	"context"

	"devctl/api"
	"devctl/internal/clouds/driver"
	"devctl/internal/clouds/price"
)

// Other items are sizes of droplets.
const (
	itemDisk   price.Item = "GiB of disk"
	itemSpaces price.Item = "Spaces subscription"
)

const tableSource = "devctl's copy of DigitalOcean's list prices of August 2025"

// listPrices implements driver.Driver.Prices. They are the same in all regions. docs/reference/previews.md names their
// sources.
func listPrices(string) price.List {
	return price.List{
		Source:   tableSource,
		Excluded: []string{"traffic", "tax", "the machine image", "Spaces above 250 GiB", "workers above the minimum"},
		Monthly: map[price.Item]float64{
			itemDisk: 0.10, itemSpaces: 5,
			"s-1vcpu-512mb-10gb": 4,
			"s-1vcpu-1gb":        6, "s-1vcpu-1gb-amd": 7, "s-1vcpu-1gb-intel": 7,
			"s-1vcpu-2gb": 12, "s-1vcpu-2gb-amd": 14, "s-1vcpu-2gb-intel": 14,
			"s-2vcpu-2gb": 18, "s-2vcpu-2gb-amd": 21, "s-2vcpu-2gb-intel": 21,
			"s-2vcpu-4gb": 24, "s-2vcpu-4gb-amd": 28, "s-2vcpu-4gb-intel": 28,
			"s-4vcpu-8gb": 48, "s-4vcpu-8gb-amd": 56, "s-4vcpu-8gb-intel": 56,
			"s-8vcpu-16gb": 96, "s-8vcpu-16gb-amd": 112, "s-8vcpu-16gb-intel": 112,
			"s-2vcpu-8gb-amd": 42, "s-4vcpu-16gb-amd": 84, "s-8vcpu-32gb-amd": 168,
			"c-2": 42, "c-4": 84, "c-8": 168, "c-16": 336,
			"g-2vcpu-8gb": 63, "g-4vcpu-16gb": 126, "g-8vcpu-32gb": 252, "g-16vcpu-64gb": 504,
			"m-2vcpu-16gb": 84, "m-4vcpu-32gb": 168, "m-8vcpu-64gb": 336, "m-16vcpu-128gb": 672,
		},
	}
}

// Prices implements driver.Inspector. The API only has those of droplets.
func (a Account) Prices(ctx context.Context, region string, _ []price.Item) (price.List, error) {
	list := listPrices(region)
	list.Source = "DigitalOcean's API for droplets, else " + tableSource
	sizes, err := a.API.Sizes(ctx)
	for _, size := range sizes {
		list.Monthly[price.Item(size.Slug)] = size.PriceMonthly
	}
	return list, err
}

// usage implements driver.Driver.Usage. It takes new droplets from the spec, because a plan keeps the size of each until
// its replacement is allowed.
func usage(c driver.Change) (before, after price.Usage) {
	before, after = storageOf(c.Saved), storageOf(c.Planned)
	nodes := c.Spec.Nodes
	after[price.Item(nodes.Main.MachineType)] += nodes.Main.Count
	after[price.Item(nodes.Worker.MachineType)] += nodes.Worker.Min
	after[price.Item(nodes.Data.MachineType)] += nodes.Data.Count
	for _, r := range c.Saved {
		var in struct {
			Size            price.Item
			DropletTemplate struct{ Size price.Item }
			Config          struct{ TargetNumberInstances int }
		}
		r.Decode(&in)
		switch r.Type {
		case typeDroplet:
			before[in.Size]++
		case typePool:
			before[in.DropletTemplate.Size] += in.Config.TargetNumberInstances
		}
	}
	templates, _, _ := templatesIn(c.Saved) // the update reports this error
	if workers, managed := templates[string(api.RoleWorker)]; managed {
		before[price.Item(workers.Size)] += c.Workers
	}
	return before, after
}

func storageOf(resources []driver.Resource) price.Usage {
	used := price.Usage{}
	for _, r := range resources {
		switch r.Type {
		case typeVolume:
			gib, _ := r.Properties["size"].(float64)
			used[itemDisk] += int(gib)
		case typeBucket:
			used[itemSpaces] = 1
		}
	}
	return used
}
