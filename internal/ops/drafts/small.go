package drafts

import (
	"fmt"
	"net/netip"
	"path/filepath"
	"strconv"
	"strings"

	"devctl/stacks"
)

// smallSpec takes the stack's name, its Compose files and its network.
const smallSpec = `# The stack %s, created by "devctl init".
# "devctl config schema" describes every key, "devctl config check" checks this file.
config:
  devctl:provider: local
  devctl:services: [%s]
  devctl:envFile: .env
  devctl:network:
    cidr: %s
  devctl:nodes:
    main: {count: 1}  # with 3, the stack also repairs itself while one is away
    worker: {min: 1}  # with 2, services move if one fails
  devctl:redis: {shards: 0}  # no Redis Cluster
`

// Small is like FromExample, for a local stack with two nodes that runs the Compose files in dir. Its network is none of
// taken.
func Small(p *stacks.Project, dir, stack string, taken []netip.Prefix) (*Created, error) {
	dir, err := physical(dir)
	if err != nil {
		return nil, err
	}
	created, err := newStack(p, dir, stack, stacks.ProviderLocal)
	if err != nil {
		return nil, err
	}
	if created.File, err = filepath.Abs(created.File); err != nil {
		return nil, fmt.Errorf("find the folder of the specs: %w", err)
	}

	files := stacks.ComposeFilesIn(dir)
	if len(files) == 0 {
		const text = "%s has no compose.yaml or docker-compose.yml; `devctl stack init` creates a stack without one"
		return nil, fmt.Errorf(text, dir)
	}
	for i, file := range files {
		files[i] = strconv.Quote(AppPart{}.item(filepath.Dir(created.File), file))
	}

	network, err := localNetwork(p, stack, taken)
	if err != nil {
		return nil, err
	}
	text := fmt.Appendf(nil, smallSpec, stack, strings.Join(files, ", "), network)
	spec, err := stacks.Parse(created.File, text, stack)
	if err != nil {
		return nil, err
	}

	created.CIDR = spec.Network.CIDR
	created.Domain = spec.Domain
	return created, created.write(p, text)
}
