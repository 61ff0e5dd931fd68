package stacks

import (
	"cmp"
	"errors"
	"fmt"
	"hash/crc32"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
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

// composeFilesIn returns the files that `docker compose` reads in a folder.
func composeFilesIn(dir string) (found []string) {
	for _, names := range [][]string{
		{"compose.yaml", "compose.yml", "docker-compose.yml", "docker-compose.yaml"},
		{"compose.override.yml", "compose.override.yaml", "docker-compose.override.yml", "docker-compose.override.yaml"},
	} {
		i := slices.IndexFunc(names, func(name string) bool {
			_, err := os.Stat(filepath.Join(dir, name))
			return err == nil
		})
		if i < 0 {
			break
		}
		found = append(found, filepath.Join(dir, names[i]))
	}
	return found
}

var notInName = regexp.MustCompile(`[^a-z0-9]+`)

// NameFor returns a valid name for the stack of a folder. The path must be absolute.
func NameFor(dir string) string {
	name := strings.TrimLeft(notInName.ReplaceAllString(strings.ToLower(filepath.Base(dir)), "-"), "-0123456789")
	return cmp.Or(strings.TrimRight(name[:min(len(name), 20)], "-"), "app")
}

// CreateSmall is like Create, for a local stack with two nodes that runs the Compose files in dir. Its network is none of taken.
func (p *Project) CreateSmall(dir, stack string, taken []netip.Prefix) (*Created, error) {
	if message := checkStackName(stack); message != "" {
		return nil, errors.New(message)
	}
	dir, err := physical(dir)
	if err != nil {
		return nil, err
	}
	files := composeFilesIn(dir)
	if len(files) == 0 {
		return nil, fmt.Errorf("%s has no compose.yaml or docker-compose.yml; `devctl stack init` creates a stack without one", dir)
	}
	created, stackDir := &Created{Stack: stack, From: ProviderLocal, Edit: []EditedNext{}}, filepath.Join(dir, "stacks")
	if p.Root == "" {
		created.Project = filepath.Join(dir, projectFile)
	} else if stackDir, err = filepath.Abs(p.StackDir); err != nil {
		return nil, err
	}
	for i, file := range files {
		relative, err := filepath.Rel(stackDir, file)
		if err != nil {
			return nil, err
		}
		files[i] = strconv.Quote(relative)
	}
	others, err := p.networksBeside(stack)
	if err != nil {
		return nil, err
	}
	network, err := networkFor(stack, slices.Concat(taken, others))
	if err != nil {
		return nil, err
	}
	created.File = filepath.Join(stackDir, fileName(stack))
	text := fmt.Appendf(nil, smallSpec, stack, strings.Join(files, ", "), network)
	spec, err := Parse(created.File, text, stack)
	if err != nil {
		return nil, err
	}
	created.CIDR, created.Domain = spec.Network.CIDR, spec.Domain
	if created.Project != "" {
		if err := p.writeProject(created.Project); err != nil {
			return nil, err
		}
	}
	return created, writeNew(created.File, text)
}

// physical returns an absolute path without symbolic links.
func physical(dir string) (string, error) {
	absolute, err := filepath.Abs(dir)
	if err != nil {
		return "", err
	}
	return filepath.EvalSymlinks(absolute)
}

// networkFor returns a free network. The search starts at one that depends on the name, because stacks of other projects are
// unknown while they do not run.
func networkFor(stack string, taken []netip.Prefix) (netip.Prefix, error) {
	address := localRanges.Addr().As4()
	for i := range uint32(255) {
		address[2] = byte(1 + (crc32.ChecksumIEEE([]byte(stack))+i)%255) // 0 is for the built-in stack
		if network := netip.PrefixFrom(netip.AddrFrom4(address), 24); !slices.ContainsFunc(taken, network.Overlaps) {
			return network, nil
		}
	}
	return netip.Prefix{}, fmt.Errorf("all of %s is in use: run `devctl stack init`, and set another devctl:network.cidr", localRanges)
}
