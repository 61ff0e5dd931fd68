package api

import (
	"context"
	"net/http"
	"slices"
	"time"
)

// Paths at which viewers read what a Status does not have.
const (
	PathInventory  = "/v1/inventory" // GET → Inventory
	PathBackupList = "/v1/backups"   // GET → list of Backup, the latest first
	PathJournal    = "/v1/journal"   // GET ?service=&unit=&node=&lines=&follow= → JournalLine lines, and empty ones as for events
)

// Inventory says what is where in a stack. It has no setting that could contain a secret.
type Inventory struct {
	Services  []ServiceOutline `json:"services"`
	Instances []InstanceStatus `json:"instances"` // also the copies of servers on request
	Volumes   []VolumeStatus   `json:"volumes"`
	Drained   []string         `json:"drained"` // as in StackFacts
}

// Inventory returns the stack's.
func (c *Client) Inventory(ctx context.Context) (Inventory, error) {
	return c.ask[Inventory](ctx, "get the inventory", http.MethodGet, PathInventory, nil)
}

// ServiceOutline is the part of a Service that viewers may see.
type ServiceOutline struct {
	Name   string  `json:"name"`
	Image  string  `json:"image"` // as in the Compose file, unless it is built
	Memory int64   `json:"memory,omitempty"`
	CPUs   float64 `json:"cpus,omitempty"`
	Login  bool    `json:"login,omitempty"`
	// Postgres and Redis name the servers that it uses.
	Postgres string `json:"postgres,omitempty"`
	Redis    string `json:"redis,omitempty"`
}

// Outline returns what viewers may see of the service.
func (s Service) Outline() ServiceOutline {
	out := ServiceOutline{Name: s.Name, Image: s.Image, Memory: s.Memory, CPUs: s.CPUs, Login: s.Auth != nil, Redis: s.Server}
	out.Postgres, _ = SplitPostgres(s.Postgres)
	if s.Origin != nil && s.Origin.Image != nil {
		out.Image = s.Origin.Image.Name
	}
	return out
}

// InstanceStatus is the place and the state of one instance.
type InstanceStatus struct {
	Service string `json:"service"`
	Number  int    `json:"number"`
	Node    string `json:"node"`
	Unit    string `json:"unit"`
	Ready   bool   `json:"ready"` // with its latest version
}

// VolumeStatus is the place of a volume, and who uses it.
type VolumeStatus struct {
	Name     string   `json:"name"`
	Node     string   `json:"node"`
	Services []string `json:"services"`
	// Copies are the nodes with complete copies of a replicated folder. Node is one of them.
	Copies []string `json:"copies,omitempty"`
}

// Volume describes one of the Volumes.
func (a Assigned) Volume(name string) VolumeStatus {
	v := VolumeStatus{Name: name, Services: []string{}}
	v.Node, _ = SplitLocation(a.Volumes[name])
	for _, one := range a.Assignments {
		if one.Instance.Mounts(name) {
			v.Services = append(v.Services, one.Service)
		}
	}
	if a.Deployment != nil {
		for _, s := range a.Deployment.Services {
			if s.Trigger != nil && slices.ContainsFunc(s.Stored(), func(mount Volume) bool { return mount.Name == name }) {
				v.Services = append(v.Services, s.Name)
			}
		}
	}
	slices.Sort(v.Services)
	v.Services = slices.Compact(v.Services)
	for _, c := range a.Folders.Named(name).Copies {
		if c.Ready() {
			v.Copies = append(v.Copies, c.Node)
		}
	}
	return v
}

// JournalLine is a line of a node's journal, or the reason why the node sends none.
type JournalLine struct {
	Node    string    `json:"node"`
	Time    time.Time `json:"time,omitzero"`
	Text    string    `json:"text,omitempty"`
	Problem string    `json:"problem,omitempty"`
}
