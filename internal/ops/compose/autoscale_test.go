package compose

import (
	"fmt"
	"strings"
	"testing"
)

func TestAutoscale(t *testing.T) {
	t.Parallel()
	for keys, want := range map[string]string{
		"x-devctl: {autoscale: {max: 4}}":                                   "1 &{1 4 70 0 300}",
		"x-devctl: {autoscale: {max: '4'}}, deploy: {replicas: 3}":          "3 &{3 4 70 0 300}",
		"x-devctl: {autoscale: {min: 2, max: 4, cpu: 150, down_after: 1m}}": "2 &{2 4 150 0 60}",
		"x-devctl: {autoscale: {min: 2, max: 4}}, deploy: {replicas: 0}":    "0 <nil>",
		"x-devctl: {autoscale: {min: 0, max: 4}}":                           "autoscale.min: is 0, must be 1 or more",
		"x-devctl: {autoscale: {min: 2}}":                                   "autoscale.max: must be a number from min, 2, to 1000",
		"x-devctl: {autoscale: {max: 4, cpu: 95}}, cpus: 1":                 "autoscale.cpu: is 95, must be 1 to 90",
		"x-devctl: {autoscale: {max: 4, cpu: 70%}}":                         "autoscale.cpu: has the wrong type, must be like 70",
		"x-devctl: {autoscale: {max: 4}, singleton: true}":                  "autoscale: only works for",
		"x-devctl: {autoscale: {max: 4}, schedule: '0 3 * * *'}":            "autoscale: only works for",
		"x-devctl: {autoscale: {max: 4}}, deploy: {mode: global}":           "autoscale: only works for",
		"x-devctl: {autoscale: {max: 4}}, volumes: [/data]":                 "autoscale: only works for",
	} {
		services, err := Load(team(files(t, map[string]string{"team.yaml": "services: {a: {image: a, " + keys + "}}"})), nil, &Vault{})
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprint(services[0].Instances, services[0].Autoscale)
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %s", keys, got, want)
		}
	}
}
