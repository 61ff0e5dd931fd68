package awsdriver

import "devctl/internal/clouds/price"

// regionPrices are on-demand prices in US dollars. docs/reference/previews.md names their sources.
type regionPrices struct {
	diskMonth    float64            // one GiB of gp3
	endpointHour float64            // in one zone
	largeHour    map[string]float64 // a machine of the size large, by family
}

const (
	addressHour = 0.005
	keyMonth    = 1
)

var priceTable = map[string]regionPrices{
	"us-east-1": {0.08, 0.01, map[string]float64{
		"t3": 0.0832, "m5": 0.096, "m5a": 0.086, "m6a": 0.0864, "m6i": 0.096,
		"c5": 0.085, "c5a": 0.077, "c6a": 0.0765, "c6i": 0.085, "c7a": 0.10264, "c7i": 0.08925,
		"t4g": 0.0672, "m6g": 0.077, "m7g": 0.0816, "m8g": 0.08976, "c6g": 0.068, "c7g": 0.0725, "c8g": 0.07976,
		"r6g": 0.1008, "r7g": 0.1071, "r8g": 0.11782,
	}},
	"us-east-2": {0.08, 0.01, map[string]float64{"t3": 0.0832}},
	"us-west-2": {0.08, 0.01, map[string]float64{
		"t3": 0.0832, "m5": 0.096, "m6i": 0.096, "c5": 0.085, "c6i": 0.085, "t4g": 0.0672, "m7g": 0.0816,
	}},
	"eu-west-1": {0.088, 0.011, map[string]float64{"t3": 0.0912, "m5": 0.107, "m6i": 0.107, "t4g": 0.0736}},
	"eu-central-1": {0.0952, 0.012, map[string]float64{
		"t3": 0.096, "m5": 0.115, "m6i": 0.115, "c5": 0.097, "c6i": 0.097, "r6i": 0.152, "t4g": 0.0768, "m7g": 0.0978,
	}},
}

// sizesOf returns the prices of a family's sizes, as multiples of large.
func sizesOf(family string) map[string]float64 {
	if family == "t3" || family == "t4g" {
		return map[string]float64{"nano": 0.0625, "micro": 0.125, "small": 0.25, "medium": 0.5, "large": 1, "xlarge": 2, "2xlarge": 4}
	}
	return map[string]float64{"large": 1, "xlarge": 2, "2xlarge": 4, "4xlarge": 8}
}

// listPrices implements driver.Driver.Prices.
func listPrices(region string) price.List {
	monthly := map[price.Item]float64{itemAddress: addressHour * price.Hours, itemKey: keyMonth}
	table, known := priceTable[region]
	if known {
		monthly[itemDisk], monthly[itemEndpoint] = table.diskMonth, table.endpointHour*price.Hours
	}
	for family, large := range table.largeHour {
		for size, factor := range sizesOf(family) {
			monthly[price.Item(family+"."+size)] = large * factor * price.Hours
		}
	}
	return price.List{Monthly: monthly, Source: "devctl's copy of AWS's list prices of 2026", Excluded: excluded}
}
