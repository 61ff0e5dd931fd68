package localcloud

import (
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/moby/moby/api/types/container"
	"github.com/moby/moby/api/types/mount"
	"github.com/moby/moby/api/types/volume"

	"devctl/images"
	"devctl/internal/image/docker"
)

//go:embed seed.sh
var seedScript string

// sourcesDir is where the container that seeds a store mounts the other ones.
const sourcesDir = "/mnt"

// sourcesScript prints a seedSource for each of them that is complete.
const sourcesScript = `for volume in ` + sourcesDir + `/*; do
	[ -s "$volume/complete" ] && cd "$volume/images" || continue
	printf '{"Dir":"%s","Layers":%s,"Images":%s}' "$PWD" "$(cat ` + layerIndex + `)" "$(cat ` + imageIndex + `)"
done`

// seeding describes a new image store.
type seeding struct {
	set    *images.Set
	volume mount.Mount
	dir    string            // of the store
	labels map[string]string // of the container that does the work
	refs   []string          // the images that the store will get
}

// seed copies what the artifacts volumes have of some images into a new store, and returns what it has copied. That is
// much faster than saving and loading them. After a failure they can still be loaded. The caller holds the cache lock.
func (c *Cloud) seed(ctx context.Context, s seeding, log func(string)) (copied storeIndex) {
	limited, cancel := context.WithTimeout(ctx, docker.TransferTimeout)
	defer cancel()
	err := c.withSeeder(limited, s, func(seeder string) (err error) {
		copied, err = c.copyParts(limited, seeder, s)
		return err
	})
	if err != nil && ctx.Err() == nil {
		log(fmt.Sprintf("warning: cannot copy layers from other image stores, loading them instead: %v", err))
	}
	return copied
}

// withSeeder calls use with a running container that has the new store and the other ones, if there are any.
func (c *Cloud) withSeeder(ctx context.Context, s seeding, use func(seeder string) error) (err error) {
	others, err := c.sourceMounts(ctx, s)
	if err != nil || len(others) == 0 {
		return err
	}
	if err := c.removeSeeder(ctx); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.removeSeeder(context.WithoutCancel(ctx))) }()
	wait := []string{"sleep", fmt.Sprint(docker.TransferTimeout.Seconds())}
	config := container.Config{Image: s.set.Node.Ref, Entrypoint: wait, Labels: s.labels}
	seeder, err := c.createLoader(ctx, seederName(), append(others, s.volume), config)
	if err != nil {
		return fmt.Errorf("create a container: %w", err)
	}
	if err := c.StartContainer(ctx, seeder); err != nil {
		return fmt.Errorf("start a container: %w", err)
	}
	return use(seeder)
}

// seederName is the same for all processes that share the cache lock.
func seederName() string { return fmt.Sprint("devctl-seed-", os.Getuid()) }

// removeSeeder also removes the container of a killed command, which keeps all stores in use.
func (c *Cloud) removeSeeder(ctx context.Context) error { return c.RemoveContainer(ctx, seederName()) }

// stores lists the volumes that all stacks share.
func (c *Cloud) stores(ctx context.Context) ([]volume.Volume, error) {
	return c.Volumes(ctx, "list image stores", docker.Labelled(labelCache+"=true"))
}

func (c *Cloud) sourceMounts(ctx context.Context, s seeding) (mounts []mount.Mount, _ error) {
	found, err := c.stores(ctx)
	for _, v := range found {
		if strings.HasPrefix(v.Name, storePrefix(s.set)) && v.Name != s.volume.Source {
			mounts = append(mounts, mount.Mount{
				Type: mount.TypeVolume, Source: v.Name, Target: path.Join(sourcesDir, v.Name), ReadOnly: true,
			})
		}
	}
	return mounts, err
}

func (c *Cloud) copyParts(ctx context.Context, seeder string, s seeding) (copied storeIndex, _ error) {
	plan, err := c.planSeed(ctx, seeder, s.refs)
	if err != nil || len(plan.layers) == 0 {
		return copied, err
	}
	layerList, _ := json.Marshal(plan.layers) // the records were read as JSON
	imageList, _ := json.Marshal(plan.images)
	args := append([]string{s.dir, string(layerList), string(imageList)}, plan.parts...)
	if _, err := c.runScript(ctx, seeder, seedScript, args...); err != nil {
		return copied, err
	}
	err = errors.Join(json.Unmarshal(layerList, &copied.layers), json.Unmarshal(imageList, &copied.images))
	return copied, err
}

func (c *Cloud) planSeed(ctx context.Context, seeder string, refs []string) (*seedPlan, error) {
	text, err := c.runScript(ctx, seeder, sourcesScript)
	if err != nil {
		return nil, err
	}
	plan := &seedPlan{images: []storeRecord{}}
	for all := json.NewDecoder(strings.NewReader(text)); all.More(); {
		var source seedSource
		if err := all.Decode(&source); err != nil {
			return nil, fmt.Errorf("read their lists: %w", err)
		}
		plan.sources = append(plan.sources, source)
	}
	for _, ref := range refs {
		digests, err := c.ImageLayers(ctx, ref)
		if err != nil {
			return nil, err
		}
		plan.add(ref, digests)
	}
	return plan, nil
}

func (c *Cloud) runScript(ctx context.Context, id, script string, args ...string) (string, error) {
	output, exit, err := c.run(ctx, id, append([]string{"sh", "-c", script, "sh"}, args...)...)
	if err == nil && exit != 0 {
		err = fmt.Errorf("exit code %d: %s", exit, docker.LastLines(output, 5))
	}
	return output, err
}

// seedPatience is how long a deployment waits for the cache lock. Its holder may build images for minutes.
const seedPatience = 3 * time.Second

// seedServices seeds the new store of a stack's own services, if they have the same base as devctl's images.
func (c *Cloud) seedServices(ctx context.Context, stack string, set *images.Set, refs []string,
	log func(string)) storeIndex {
	if !c.shareBase(ctx, refs, set) {
		return storeIndex{}
	}
	waiting, cancel := context.WithTimeout(ctx, seedPatience)
	defer cancel()
	unlock, err := c.LockCache(waiting, func(string) {})
	if err != nil {
		return storeIndex{}
	}
	defer unlock()
	return c.seed(ctx, seeding{
		set: set, volume: servicesMount(stack, false), dir: servicesDir, refs: refs,
		labels: map[string]string{labelStack: stack, labelNode: "reader"},
	}, log)
}

// shareBase reports whether one of the images starts with the same layer as one of devctl's bases.
func (c *Cloud) shareBase(ctx context.Context, refs []string, set *images.Set) bool {
	var bases []string
	for _, base := range append(docker.OwnBases(set.Services), set.Base) {
		digests, _ := c.ImageLayers(ctx, base.Ref) // sending the images reports a broken engine
		bases = append(bases, digests...)
	}
	return slices.ContainsFunc(refs, func(ref string) bool {
		digests, _ := c.ImageLayers(ctx, ref)
		return len(digests) > 0 && slices.Contains(bases, digests[0])
	})
}
