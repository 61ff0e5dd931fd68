package planview

import (
	"strings"
	"testing"

	"devctl/internal/cli/output"
	"devctl/internal/clouds/price"
)

func TestPrice(t *testing.T) {
	t.Parallel()
	list := price.List{Monthly: map[price.Item]float64{"small": 12, "GiB": 0.1}, Source: "a table", Excluded: []string{"tax"}}
	const known, lacking = " From a table. Not included: tax.", " From a table, which has no price for rare. Not included: tax."
	for want, usage := range map[string][2]price.Usage{
		"$24.30 GiB 0 → 3 +$0.30 small 0 → 2 +$24.00" + known:         {nil, {"small": 2, "GiB": 3, "rare": 0}},
		"$12.00 (no change)" + known:                                  {{"small": 1}, {"small": 1}},
		"$12.00 (-$24.00) small 3 → 1 -$24.00" + known:                {{"small": 3}, {"small": 1}},
		"unknown (+$12.00) small 0 → 1 +$12.00" + lacking:             {{"rare": 1}, {"rare": 1, "small": 1}},
		"$12.00 (the change is unknown) rare 1 → 0 unknown" + lacking: {{"rare": 1, "small": 1}, {"small": 1}},
	} {
		lines := Plan{Price: list.Estimate(usage[0], usage[1])}.priceLines(output.Style{})
		if got := strings.Join(strings.Fields(strings.Join(lines, " ")), " "); got != "monthly price: "+want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
