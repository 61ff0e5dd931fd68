package postgres

import (
	"context"
	"log/slog"
	"regexp"

	"devctl/internal/base/bytesize"
	"devctl/internal/base/diskuse"
)

// FolderVariable names the folder of a copy's volume on its node.
const FolderVariable = "DEVCTL_VOLUME_FOLDER"

// Growth logs how much data a copy has while it starts. Creating or fetching that takes as long as its size and the machine need.
type Growth struct {
	Folder string
	Log    *slog.Logger
	most   int64
}

// Report logs the size if it is larger than ever. So Patroni's retries of a first copy, which each begin with no data, make no progress.
func (g *Growth) Report(ctx context.Context) {
	device, exists := diskuse.FileSystem(g.Folder)
	if !exists {
		return
	}
	if size := diskuse.On(ctx, device, []string{g.Folder}); size > g.most {
		g.most = size
		g.Log.Info("starting", "data", bytesize.Rounded(size))
	}
}

var growthLine = regexp.MustCompile(`msg=starting data="[^"]+"`)

// Grown returns the reports of a Growth that are in a log.
func Grown(log string) []string { return growthLine.FindAllString(log, -1) }
