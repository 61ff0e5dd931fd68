package stacks

import (
	"fmt"
	"strings"
	"testing"

	"devctl/api"
)

func TestAutoscale(t *testing.T) {
	t.Parallel()
	for keys, want := range map[string]string{
		"max: 5":                       "<nil>",
		"max: 5, autoscale: {cpu: 60}": "&{2 5 60 120 600}",
		"max: 5, autoscale: {cpu: 60, upAfter: 30s, downAfter: 1h}": "&{2 5 60 30 3600}",
		"autoscale: {upAfter: 30s}":                                 "&{2 2 70 30 600}",
		"autoscale: {cpu: 100}":                                     "must be a number from 20 to 95",
	} {
		spec, err := Parse("spec.yaml", []byte(local+"  devctl:nodes: {worker: {"+keys+"}}\n"), "local")
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprint(spec.Deployment(api.ServiceImages{}, nil).Autoscale)
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %s", keys, got, want)
		}
	}
}
