package compose

import (
	"cmp"
	"time"

	"devctl/api"
)

// autoscale lets the number of instances follow their processor use.
type autoscale struct {
	Min       *loose[int] `json:"min"`
	Max       loose[int]  `json:"max"`
	CPU       *loose[int] `json:"cpu"`
	DownAfter string      `json:"down_after"`
}

const (
	defaultCPU       = 70
	defaultDownAfter = 5 * time.Minute
	maxScaled        = 1000
)

// autoscale translates the key. The minimum defaults to the service's replicas.
func (l *reader) autoscale(path string, s Service, a autoscale) *api.Autoscale {
	out := &api.Autoscale{
		Min: cmp.Or(a.Min, &loose[int]{s.Instances}).value, Max: a.Max.value, CPU: cmp.Or(a.CPU, &loose[int]{defaultCPU}).value,
		DownAfter: int(l.period(path+".down_after", a.DownAfter, defaultDownAfter).Seconds()),
	}
	if out.Min < 1 {
		l.report(path+".min", "is %d, must be 1 or more: without an instance, there is no use to measure", out.Min)
	}
	if out.Max < out.Min || out.Max > maxScaled {
		l.report(path+".max", "must be a number from min, %d, to %d", out.Min, maxScaled)
	}
	if out.CPU < 1 || s.CPUs > 0 && out.CPU > 90 { // the use must be able to exceed the target by its tolerance
		l.report(path+".cpu", "is %d, must be 1 to 90 percent of cpus or, without that limit, 1 or more percent of one processor", out.CPU)
	}
	return out
}
