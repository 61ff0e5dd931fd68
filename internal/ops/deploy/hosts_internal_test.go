package deploy

import (
	"fmt"
	"strings"
	"testing"

	"devctl/api"
	"devctl/stacks"
)

func TestOnlyANewHostNeedsARecord(t *testing.T) {
	t.Parallel()
	serving := func(hosts ...string) []api.Service {
		web := api.Service{Name: "web"}
		for _, host := range hosts {
			web.Sites = append(web.Sites, api.Site{Host: host})
		}
		return []api.Service{web}
	}
	var said []string
	d := Deploy{
		Spec:    &stacks.Spec{Provider: stacks.ProviderAWS},
		Outputs: &stacks.Outputs{Records: map[string]bool{"up.test": true}},
	}
	d.Stack.Say = func(format string, args ...any) { said = append(said, fmt.Sprintf(format, args...)) }

	d.warnOfNewHosts(serving("up.test", "deployed.test", "new.test"), &api.Deployment{Services: serving("deployed.test")})
	if len(said) != 1 || !strings.Contains(said[0], "the new host new.test") {
		t.Errorf("it says %q", said)
	}
}
