package daemon

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"devctl/internal/api"
	"devctl/internal/atomicfile"
	"devctl/internal/aws"
	"devctl/internal/controller"
	"devctl/internal/metadata"
)

// sparesOf returns what starts and stops a stack's spare nodes. It returns nil on DigitalOcean, where droplets have no identity.
func sparesOf(n node) controller.Spares {
	switch n.Platform {
	case api.PlatformAWS:
		return scalingGroups{client: aws.Client{Metadata: metadata.AWS{Base: metadata.DefaultBase}}, stack: n.Identity.Stack}
	case api.PlatformDigitalOcean:
		return nil
	}
	return sparesFile(filepath.Join(api.SnapshotsDir, api.SparesFile))
}

// sparesFile is the path of the file that the supervisor of a local stack reads.
type sparesFile string

func (f sparesFile) Set(_ context.Context, on map[string]bool) error {
	if len(on) == 0 {
		return os.RemoveAll(string(f))
	}
	if err := os.MkdirAll(filepath.Dir(string(f)), 0o700); err != nil {
		return fmt.Errorf("tell the supervisor which spare nodes run: %w", err)
	}
	text, _ := json.Marshal(on) // encoding this type cannot fail
	return atomicfile.Write(string(f), text, 0o600)
}

// Set resizes the groups of spare nodes. A failure of one group does not hold up the others.
func (g scalingGroups) Set(ctx context.Context, on map[string]bool) error {
	var errs []error
	for _, node := range slices.Sorted(maps.Keys(on)) {
		errs = append(errs, g.setSpare(ctx, node, on[node]))
	}
	return errors.Join(errs...)
}

func (g scalingGroups) setSpare(ctx context.Context, node string, on bool) error {
	client, err := g.client.Here(ctx)
	if err != nil {
		return err
	}
	group, err := client.Group(ctx, api.ResourceName(g.stack, node))
	if err != nil {
		return err
	}
	size := 0
	if on {
		size = 1
	}
	if group.Desired != size {
		err = client.Resize(ctx, group.Name, size)
	}
	if on || err != nil {
		return err
	}
	for _, id := range running(group.Instances) { // they are protected from scale-in, so the group does not terminate them
		err = errors.Join(err, client.Terminate(ctx, id, false))
	}
	return err
}
