package folders

import (
	"context"
	"path/filepath"
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/base/backoff"
	"devctl/internal/base/jsonfile"
	"devctl/internal/kinds/kind"
	"devctl/units"
)

// runAgent passes the reports of the node's copies on to the controllers.
func runAgent(ctx context.Context, n kind.Node) error {
	var last []api.FolderReport
	for {
		now := readReports(units.FolderRunDir("*"))
		same := func(a, b api.FolderReport) bool {
			return a.Device == b.Device && a.Complete == b.Complete && a.Closed == b.Closed && a.Database == b.Database
		}
		n.Report(kind.Report{Fill: func(r *api.NodeRecord) { r.Folders = now }, News: !slices.EqualFunc(last, now, same)})
		last = now
		if err := backoff.Sleep(ctx, time.Second); err != nil {
			return err
		}
	}
}

// readReports returns the reports in the folders that match a pattern.
func readReports(pattern string) (out []api.FolderReport) {
	files, _ := filepath.Glob(filepath.Join(pattern, units.FolderReportFile)) // the pattern is valid
	for _, file := range files {
		var report api.FolderReport
		if jsonfile.Read(file, &report) == nil { // its unit may just have stopped
			out = append(out, report)
		}
	}
	return out
}
