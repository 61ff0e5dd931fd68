package components

import (
	"devctl/api"
	"devctl/ignition"
)

// Folders that exist in the buckets of all clouds.
const (
	FolderArtifacts = "artifacts"      // the daemon and the downloads of snippets; names depend on the content
	FolderImages    = api.BucketImages // archives of devctl's images
)

// TypeIgnition is the content type of an Ignition config in a bucket.
const TypeIgnition = "application/vnd.coreos.ignition+json"

// HashLength is the number of hash characters in a name.
const HashLength = 12

// Registry returns the bucket folder where the machines of a network find what their config cannot contain. Another
// network has its own folder, because its machines are new and must found their own cluster.
func Registry(cidr string) string { return "registry/" + Hyphens(cidr) }

// Daemon is the node daemon's binary on this machine.
type Daemon struct {
	Path   string
	SHA256 string // hex
}

// Name returns the daemon's name in a bucket. It depends on the content.
func (d Daemon) Name() string { return "devctld-" + d.SHA256[:min(HashLength, len(d.SHA256))] }

// Key returns the daemon's path in a bucket.
func (d Daemon) Key() string { return FolderArtifacts + "/" + d.Name() }

// BucketBoot returns what the machines of a network download from the bucket with the given URL.
func BucketBoot(platform api.Platform, url, cidr string, daemon Daemon, remotes []ignition.Remote) Boot {
	copies := map[string]string{}
	for _, remote := range remotes {
		copies[remote.Hash] = url + "/" + downloadKey(remote)
	}

	return Boot{
		Platform: platform,
		Images:   url + "/" + FolderImages,
		Downloads: []ignition.Download{
			{Path: api.Daemon, Mode: 0o755, Source: ignition.Source{URL: url + "/" + daemon.Key(), SHA256: daemon.SHA256}},
		},
		Copies:   copies,
		Registry: url + "/" + Registry(cidr),
	}
}
