package clouds

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/api/facts"
	"devctl/internal/clouds/driver"
)

func TestDriversFitTheFacts(t *testing.T) {
	t.Parallel()
	types := map[string]driver.Type{}
	for _, c := range facts.Clouds() {
		d := Driver(c.Name)
		if d.Buckets == nil || d.Account == nil {
			t.Errorf("%s has no complete driver", c.Name)
		}
		if c.Zones != (d.Places != nil) || c.Slots != (d.Slots != nil) || c.Anonymous != (d.SignedURL != nil) {
			t.Errorf("the driver of %s does not fit its facts", c.Name)
		}
		for name, own := range d.Types {
			if other, found := types[name]; found && cmp.Diff(other, own) != "" {
				t.Errorf("%s describes %s differently from another cloud", c.Name, name)
			}
			types[name] = own
		}
	}
}
