package daemon

import (
	"context"
	"fmt"
	"net/url"

	"devctl/internal/image/bindmounts"
	"devctl/internal/kinds/kind"
)

// copyCommands run before a container that mounts copies of files, or an anonymous volume.
var copyCommands = []kind.Command{
	{Use: "unpack-copies IMAGE", Help: "unpack the files that a service mounts (workers)", Run: unpackCopies},
	{Use: "merge-copy PATH VOLUME OWNER", Help: "bring unpacked files into a volume, and keep what services wrote there (workers)", Run: mergeCopy},
	{Use: "refill-volume VOLUME IMAGE PATH SHARED", Help: "bring the changes of an image into a volume (workers)", Run: refillVolume},
}

func unpackCopies(ctx context.Context, c kind.Call) error { return bindmounts.Unpack(ctx, c.Args[0]) }

func mergeCopy(ctx context.Context, c kind.Call) error {
	var uid, gid int
	if _, err := fmt.Sscanf(c.Args[2], "%d:%d", &uid, &gid); err != nil {
		return fmt.Errorf("read the owner %q: %w", c.Args[2], err)
	}
	return bindmounts.Merge(ctx, c.Args[0], c.Args[1], uid, gid, c.Log)
}

func refillVolume(ctx context.Context, c kind.Call) error {
	folder, err := url.QueryUnescape(c.Args[2])
	if err != nil {
		return fmt.Errorf("read the path %q: %w", c.Args[2], err)
	}

	refill := bindmounts.Refill{
		Volume: c.Args[0],
		Image:  c.Args[1],
		Folder: folder,
		Shared: c.Args[3] == "true",
	}
	return refill.Run(ctx, c.Log)
}
