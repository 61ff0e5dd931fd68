package awsdriver

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/aws/aws-sdk-go-v2/service/pricing"
	pricingtypes "github.com/aws/aws-sdk-go-v2/service/pricing/types"
	"golang.org/x/sync/errgroup"

	"devctl/internal/clouds/aws"
	"devctl/internal/clouds/driver"
	"devctl/internal/clouds/price"
)

// Other items are machine types.
const (
	itemDisk     price.Item = "GiB of disk"
	itemAddress  price.Item = "public address"
	itemEndpoint price.Item = "VPC endpoint in one zone"
	itemKey      price.Item = "KMS key"
)

var excluded = []string{"traffic", "tax", "backups in S3 (about $0.025 per GB)", "DNS", "CPU credits", "nodes above the minimum"}

// usage implements driver.Driver.Usage.
func usage(c driver.Change) (before, after price.Usage) {
	before, after = usageOf(c.Saved), usageOf(c.Planned)
	if _, found := keyOf(c.Spec); found { // it is not in the state, which it encrypts
		before[itemKey], after[itemKey] = min(len(before), 1), 1
	}
	return before, after
}

func usageOf(resources []driver.Resource) price.Usage {
	machines := map[string]int{} // a group has the name of its template
	for _, r := range resources {
		if size, isGroup := r.Properties["minSize"].(float64); isGroup {
			machines[r.Name] = int(size)
		}
	}
	used := price.Usage{}
	for _, r := range resources {
		var in struct {
			Size      int
			SubnetIDs []string
		}
		r.Decode(&in)
		switch r.Type {
		case ec2Types["launch-template"]:
			addMachines(used, r, machines[r.Name])
		case ec2Types["elastic-ip"]:
			used[itemAddress]++
		case ec2Types["volume"]:
			used[itemDisk] += in.Size
		case ec2Types["vpc-endpoint"]: // that for S3 has no subnets, and is free
			used[itemEndpoint] += len(in.SubnetIDs)
		}
	}
	return used
}

func addMachines(used price.Usage, template driver.Resource, count int) {
	var in struct {
		InstanceType        price.Item
		BlockDeviceMappings []struct{ EBS struct{ VolumeSize int } }
		NetworkInterfaces   []struct{ AssociatePublicIPAddress string }
	}
	template.Decode(&in)
	used[in.InstanceType] += count
	for _, disk := range in.BlockDeviceMappings {
		used[itemDisk] += count * disk.EBS.VolumeSize
	}
	for _, nic := range in.NetworkInterfaces {
		if nic.AssociatePublicIPAddress == "true" {
			used[itemAddress] += max(0, count-1) // one worker has the endpoint's address instead
		}
	}
}

// Prices implements driver.Inspector.
func (a Account) Prices(ctx context.Context, region string, items []price.Item) (price.List, error) {
	prices := make([]float64, len(items))
	all, ctx := errgroup.WithContext(ctx)
	for i, item := range items {
		all.Go(func() (err error) {
			prices[i], err = a.monthly(ctx, region, item)
			return err
		})
	}
	if err := all.Wait(); err != nil {
		return price.List{}, fmt.Errorf("call pricing:GetProducts: %w", aws.Cause(err))
	}
	list := price.List{Monthly: map[price.Item]float64{}, Source: "AWS's Price List API", Excluded: excluded}
	for i, item := range items {
		if prices[i] > 0 {
			list.Monthly[item] = prices[i]
		}
	}
	return list, nil
}

// query finds an item in the price list. A usage type starts with a code for the region, so no filter can name it.
func query(region string, item price.Item) (input *pricing.GetProductsInput, usageType string) {
	input = &pricing.GetProductsInput{ServiceCode: new("AmazonEC2")}
	where := func(field, value string) {
		filter := pricingtypes.Filter{Type: pricingtypes.FilterTypeTermMatch, Field: &field, Value: &value}
		input.Filters = append(input.Filters, filter)
	}
	where("regionCode", region)
	switch item {
	case itemAddress:
		input.ServiceCode = new("AmazonVPC")
		return input, "PublicIPv4:InUseAddress"
	case itemEndpoint:
		input.ServiceCode = new("AmazonVPC")
		return input, "VpcEndpoint-Hours"
	case itemDisk:
		where("volumeApiName", "gp3")
		return input, "EBS:VolumeUsage.gp3"
	}
	where("instanceType", string(item))
	where("operation", "RunInstances") // Linux without licences
	return input, "BoxUsage:" + string(item)
}

// monthly returns the price of an item, or 0 if AWS lists none.
func (a Account) monthly(ctx context.Context, region string, item price.Item) (float64, error) {
	if item == itemKey { // the same in all regions
		return keyMonth, nil
	}
	input, usageType := query(region, item)
	for pages := pricing.NewGetProductsPaginator(pricing.NewFromConfig(a.global("pricing")), input); pages.HasMorePages(); {
		page, err := pages.NextPage(ctx)
		if err != nil {
			return 0, err
		}
		for _, text := range page.PriceList {
			var o offer
			if err := json.Unmarshal([]byte(text), &o); err != nil {
				return 0, err
			}
			if strings.HasSuffix("-"+o.Product.Attributes.UsageType, "-"+usageType) {
				return o.monthly(), nil
			}
		}
	}
	return 0, nil
}

// offer is an entry of the price list.
type offer struct {
	Product struct{ Attributes struct{ UsageType string } }
	Terms   struct {
		OnDemand map[string]struct {
			PriceDimensions map[string]struct {
				Unit         string
				PricePerUnit struct {
					USD float64 `json:",string"`
				}
			}
		}
	}
}

func (o offer) monthly() (dollars float64) {
	perMonth := map[string]float64{"Hrs": price.Hours, "Hours": price.Hours, "GB-Mo": 1}
	for _, term := range o.Terms.OnDemand {
		for _, d := range term.PriceDimensions {
			dollars = max(dollars, d.PricePerUnit.USD*perMonth[d.Unit])
		}
	}
	return dollars
}
