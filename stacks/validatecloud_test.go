package stacks

import "testing"

func TestUnfitMachines(t *testing.T) {
	t.Parallel()
	for nodes, want := range map[string]int{
		"data: {machineType: t2.medium, disk: 20GiB}":  1,
		"data: {machineType: i3.large, disk: 20GiB}":   1,
		"data: {machineType: t2.medium}":               0,
		"data: {machineType: t3.medium, disk: 20GiB}":  0,
		"data: {machineType: i3en.large, disk: 20GiB}": 0,
		"main: {count: 1, machineType: t2.medium}":     1,
		"main: {count: 3, machineType: t2.medium}":     0,
	} {
		if got := specOfText(t, awsSpec+"  devctl:nodes: {"+nodes+"}").UnfitMachines(); len(got) != want {
			t.Errorf("%s: %v", nodes, got)
		}
	}
}
