// Package program selects the cloud for a stack's Pulumi program. It is not part of the drivers, because it links the providers'
// large SDKs.
package program

import (
	"encoding/hex"
	"path/filepath"

	"devctl/api/facts"
	"devctl/components"
	"devctl/components/aws"
	"devctl/components/digitalocean"
	"devctl/components/local"
	"devctl/components/servers"
	"devctl/images"
	"devctl/stacks"
)

// clouds has a constructor for each provider except the local one.
var clouds = map[string]func(*stacks.Spec, components.Daemon, *images.Set, func(node string) bool) components.Cloud{
	facts.AWS:          newAWS,
	facts.DigitalOcean: newDigitalOcean,
	facts.Servers:      newServers,
}

// Cloud returns the cloud of a spec for machines that run the images in set. It sends no requests and changes nothing.
//
// bin is the folder with the daemon, which is uploaded to the stack's bucket. keep reports whether a main or data node
// must not be replaced. Otherwise all nodes with a changed configuration would be replaced at once. If keep is nil, no
// node is kept.
func Cloud(spec *stacks.Spec, set *images.Set, bin string, keep func(node string) bool) components.Cloud {
	create, found := clouds[spec.Provider]
	if !found {
		return local.New(set)
	}
	sum := set.Daemon.SHA256()
	daemon := components.Daemon{Path: filepath.Join(bin, set.Daemon.Name), SHA256: hex.EncodeToString(sum[:])}
	return create(spec, daemon, set, keep)
}

func newServers(spec *stacks.Spec, daemon components.Daemon, set *images.Set, _ func(string) bool) components.Cloud {
	return servers.New(servers.Options{
		Server:  func(node string) servers.Server { return servers.Server(spec.Servers[node]) },
		Network: spec.ServerNetwork,
		Daemon:  daemon, Images: set.Refs(),
	})
}

func newAWS(spec *stacks.Spec, daemon components.Daemon, set *images.Set, _ func(string) bool) components.Cloud {
	return aws.New(aws.Options{
		Region:        spec.AWS.Region,
		CIDR:          spec.Network.CIDR,
		Bucket:        spec.AWS.Bucket,
		Release:       spec.AWS.CoreOS.Release,
		HostedZone:    spec.AWS.HostedZone,
		Backups:       spec.Backups.Bucket,
		RootGiB:       int(spec.AWS.Volumes.Root / stacks.GiB),
		DataGiB:       int(spec.AWS.Volumes.Data / stacks.GiB),
		RulesPerGroup: spec.AWS.RulesPerGroup,
		Architecture:  spec.Architecture,

		Tags:                components.Tags(spec.AWS.Tags),
		ForeignTags:         spec.ForeignTags,
		PermissionsBoundary: spec.AWS.PermissionsBoundary,

		Daemon:     daemon,
		Images:     set.Refs(),
		Downloads:  spec.SnippetDownloads(),
		RoleImages: spec.RoleImages(),
	})
}

func newDigitalOcean(spec *stacks.Spec, daemon components.Daemon, set *images.Set, keep func(node string) bool) components.Cloud {
	do := spec.DigitalOcean
	return digitalocean.New(digitalocean.Options{
		Region: do.Region, CIDR: spec.Network.CIDR, Bucket: do.Bucket, Project: do.Project, SSHKeys: spec.SSHKeys,
		ImageURL: do.CoreOS.URL, ImageID: do.CoreOS.ImageID, HostedZone: do.HostedZone, Backups: spec.Backups.Bucket,
		Daemon:    daemon,
		Images:    set.On(facts.Of(spec.Provider)).Refs(),
		Downloads: spec.SnippetDownloads(),
		Keep:      keep,
	})
}
