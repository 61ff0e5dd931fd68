package api

import "time"

// Autoscale lets the number of workers, or of a service's instances, follow the load.
type Autoscale struct {
	Min int `json:"min"`
	Max int `json:"max"`
	// CPU is the target in percent: of a worker's processors, or of a service's CPUs. A service without that limit has one processor.
	CPU       int `json:"cpu"`
	UpAfter   int `json:"upAfter,omitempty"` // seconds that a worker may be above the target
	DownAfter int `json:"downAfter"`         // seconds that a lower number must be enough
}

// Valid reports whether the controllers can work with these values.
func (a Autoscale) Valid() bool {
	return a.Min > 0 && a.Max >= a.Min && a.CPU > 0 && a.UpAfter >= 0 && a.DownAfter > 0
}

// Clamp returns the allowed number that is closest to count.
func (a Autoscale) Clamp(count int) int { return min(max(count, a.Min), a.Max) }

// MaxInstances returns how many instances the service may get without a deployment.
func (s Service) MaxInstances() int {
	if s.Autoscale != nil {
		return s.Autoscale.Max
	}
	return s.Instances
}

// Scaled is what the load has changed in a deployment. It is stored separately, so deployments and rollbacks keep it.
type Scaled struct {
	Instances map[string]int    `json:"instances,omitempty"` // by service
	Moves     map[string]string `json:"moves,omitempty"`     // the next worker of instances that move now, by names such as web-1
	Grown     map[string]int    `json:"grown,omitempty"`     // the instances that alarms have asked for, by service
}

// Scaling is the state of a number that follows the load.
type Scaling struct {
	Service string `json:"service,omitempty"` // empty for the workers
	Count   int    `json:"count"`
	Min     int    `json:"min"`
	Max     int    `json:"max"`
	// Last is the last decision with its reason. It is empty if there was none.
	Last string    `json:"last,omitempty"`
	Time time.Time `json:"time,omitzero"` // of that decision
}

// ServiceWorkers returns the workers that run services from Compose files. Spares only do so if the workers follow the load.
func (d *Deployment) ServiceWorkers() (out []Identity) {
	for _, n := range d.Nodes {
		if n.Has(RoleWorker) && (d.Autoscale != nil || !d.IsSpare(n.Name)) {
			out = append(out, n)
		}
	}
	return out
}
