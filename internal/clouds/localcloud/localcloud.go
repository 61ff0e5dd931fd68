// Package localcloud creates networks, node groups and their image stores as Docker objects. `devctl up` uses it for local
// stacks.
//
// It has no separate state. It finds its objects by the labels below. The next run can therefore continue an
// interrupted one, and a stack never changes the objects of another.
package localcloud

import (
	"context"
	"io"
	"sync"

	"github.com/moby/moby/client"

	"devctl/api"
	"devctl/internal/image/docker"
)

// Labels of containers, networks and volumes.
const (
	labelStack   = docker.LabelStack
	labelRole    = "devctl.role"
	labelNode    = docker.LabelNode // only nodes have it
	labelZone    = "devctl.zone"
	labelConfig  = "devctl.config"    // for nodes: hash of everything that defines the machine
	labelVersion = "devctl.version"   // for nodes: of the devctl that created the machine
	labelCache   = docker.LabelCache  // "true": shared by all stacks, can be created again
	labelImages  = docker.LabelImages // of an artifacts volume: the images that its stacks deploy
	// labelBackups marks a volume with a stack's backups. It has no labelStack, because it is kept when the stack is
	// destroyed.
	labelBackups = "devctl.backups"
)

// joining is held while a node joins or leaves its network. Docker before 28.1 miscounts the containers of a network
// if several join or leave at the same moment, and then refuses to remove the network until Docker restarts. A clean
// shutdown takes too long to hold it.
var joining sync.Mutex

// Cloud uses one Docker engine.
type Cloud struct {
	*docker.Engine
	boots turns
	rolls rolls
	// creating is held while a machine is created. Docker then fills empty volumes from the image, and fails if two machines share one.
	creating sync.Mutex
	// leaving is held while groups are removed: shared by data and worker nodes, and alone by main nodes.
	leaving sync.RWMutex
	// Vacate, if set, is called before a node of a working group is removed. It waits until the other nodes have all of
	// the node's data. An error stops the roll.
	Vacate func(ctx context.Context, node api.Identity) error
	// Healthy, if set, is called after a node of a working group was replaced or added, before the next one changes. An
	// error stops the roll.
	Healthy func(ctx context.Context, node api.Identity) error
	// EtcdData, if set, restores the main nodes if all of them are gone. It returns a compressed archive with the etcd
	// folder of a node. It is only set if you named a snapshot.
	EtcdData func(ctx context.Context, node api.Identity) (io.ReadCloser, error)
	// Dropped are the capabilities that a node cannot have, see droppedCapabilities.
	Dropped []string
	// Supervisor is the program of the container that Supervise starts.
	Supervisor []byte

	wantedLock sync.Mutex
	wanted     map[api.Role]Group // set by Want
}

// Connect returns a Cloud for the engine that docker.Connect chooses.
func Connect(opts ...client.Opt) (*Cloud, error) {
	engine, err := docker.Connect(opts...)
	if err != nil {
		return nil, err
	}
	return &Cloud{Engine: engine, Dropped: droppedCapabilities()}, nil
}

// withCloud connects for one job.
func withCloud(use func(*Cloud) error) error {
	c, err := Connect()
	if err != nil {
		return err
	}
	defer c.Close()
	return use(c)
}

// fromCloud connects for one question.
func fromCloud[T any](ask func(*Cloud) (T, error)) (answer T, err error) {
	err = withCloud(func(c *Cloud) error {
		answer, err = ask(c)
		return err
	})
	return answer, err
}

func stackLabel(stack string) string { return labelStack + "=" + stack }

// ofRole returns a filter for the objects of a role. With an empty role it matches the whole stack.
func ofRole(stack string, role api.Role) client.Filters {
	selector := docker.Labelled(stackLabel(stack))
	if role != "" {
		selector.Add("label", labelRole+"="+string(role))
	}
	return selector
}

// containerName returns the name that `docker ps` shows. devctl does not search for it.
func containerName(id api.Identity) string { return api.ResourceName(id.Stack, id.Name) }
