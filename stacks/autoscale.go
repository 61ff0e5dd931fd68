package stacks

import (
	"cmp"
	"time"

	"devctl/api"
)

// Autoscale lets the number of workers follow the load. It is off if CPU is 0.
type Autoscale struct {
	CPU       int      `json:"cpu"` // target in percent
	UpAfter   Duration `json:"upAfter,omitempty"`
	DownAfter Duration `json:"downAfter,omitempty"`
}

const autoscaleKey = "devctl:nodes.worker.autoscale"

// autoscale returns the part of the deployment, or nil.
func (w WorkerNodes) autoscale() *api.Autoscale {
	a := w.Autoscale
	if a.CPU == 0 {
		return nil
	}
	return &api.Autoscale{
		Min: w.Min, Max: w.Max, CPU: a.CPU,
		UpAfter: cmp.Or(a.UpAfter, Duration(2*time.Minute)).Seconds(), DownAfter: cmp.Or(a.DownAfter, Duration(10*time.Minute)).Seconds(),
	}
}
