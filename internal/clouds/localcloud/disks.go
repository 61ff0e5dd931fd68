package localcloud

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"

	"devctl/api"
)

// WorkersWithData returns the workers whose disks have files in volumes, sorted by name. No machine has to run or exist.
func WorkersWithData(ctx context.Context, stack string) (workers []string, err error) {
	objects, err := Leftovers(ctx, stack)
	if err != nil {
		return nil, err
	}
	found := errors.New("found a file")
	for _, object := range objects {
		worker, isDisk := strings.CutPrefix(object, "volume "+api.ResourceName(stack, "volumes")+"-")
		if !isDisk {
			continue
		}
		err := readVolume(ctx, stack, volumesMount(api.Identity{Stack: stack, Name: worker}), "", func(string, io.Reader) error { return found })
		if errors.Is(err, found) {
			workers = append(workers, worker)
		} else if err != nil {
			return nil, err
		}
	}
	slices.Sort(workers)
	return workers, nil
}
