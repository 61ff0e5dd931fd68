package main

import (
	"fmt"
	"slices"
	"time"

	"devctl/internal/base/lists"
)

const (
	deploysTitle = "Deploys of a large image"
	changedFile  = "a changed file in 1 GB"
)

const deploysText = `The time from ` + "`devctl deploy`" + ` until a visitor gets the new version, and until the command returns. No request may fail.
The app has a hostname and a health check, and its image is one small file on a base of 1 GB in 30,000 files, or on one of 100 MB. It runs on [a server](../guides/servers.md), which is a container with Debian 13.
The floor is ` + "`docker build` and `docker run`" + ` of the same change, until the program listens. The last release ran on the same server, before its upgrade. Each row has 3 turns.

devctl cannot share its loopback address with Docker here, so it starts [a tunnel](../dev/decisions/images.md#only-new-layers-travel), as on a Mac. The servers share the processors with the build.
Beyond the floor, a deploy locks the servers over SSH, sends the new layer, lets podman load it, and waits for the health check.`

// deployLap is one deployment of TestDeployFigures.
type deployLap struct {
	Answers, Returns time.Duration
	Layers           int
}

// deploys measures small changes to a large image on servers.
func (b *bench) deploys() (section, error) {
	var laps map[string][]deployLap
	if err := b.inLab("TestDeployFigures", &laps); err != nil {
		return section{}, err
	}
	return deploysSection(laps), nil
}

func deploysSection(laps map[string][]deployLap) section {
	s := section{title: deploysTitle, text: deploysText}
	s.head = []string{"what", "answers", "returns", "layers sent", "against", "ratio", "bound", ""}
	answers := func(kind string) []time.Duration {
		return lists.Map(laps[kind], func(l deployLap) time.Duration { return l.Answers })
	}

	names := map[string]string{"floor": "the floor", "light": "100 MB", "heavy before": "the last release", "layer before": "the last release"}
	for _, row := range []struct {
		what, kind, against string
		bound               float64
	}{
		{what: "the floor", kind: "floor", against: "floor"},
		{what: changedFile, kind: "heavy", against: "floor", bound: 1.4},
		{what: "the same", kind: "heavy", against: "light", bound: 1.1},
		{what: "the same", kind: "heavy", against: "heavy before", bound: 0.75},
		{what: "a new layer of 100 MB in 1 GB", kind: "layer", against: "layer before", bound: 0.75},
		{what: "a changed file in 100 MB", kind: "light", against: "floor"},
		{what: "1 GB for a service, its worker and its migration", kind: "shared", against: "floor"},
		{what: "1 GB on three servers", kind: "three", against: "floor"},
		{what: "a changed variable", kind: "variable", against: "floor"},
		{what: "`devctl rollback`", kind: "rollback", against: "floor"},
	} {
		returns := lists.Map(laps[row.kind], func(l deployLap) time.Duration { return l.Returns })
		layers := lists.Map(laps[row.kind], func(l deployLap) int { return l.Layers })
		all := ratios(answers(row.kind), answers(row.against))
		bound := unbounded()
		if row.bound > 0 {
			bound = atMost(median(all), row.bound)
		}

		cells := []string{row.what, seconds(median(answers(row.kind))), seconds(median(returns)), fmt.Sprint(slices.Max(layers))}
		s.rows = append(s.rows, slices.Concat(cells, []string{names[row.against], spread(all)}, bound))
	}
	return s
}
