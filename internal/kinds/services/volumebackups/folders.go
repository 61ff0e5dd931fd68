package volumebackups

import (
	"cmp"
	"context"
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/base/backoff"
)

const (
	// reportDelay is about how long a new file needs to show in the reports of a folder's copies.
	reportDelay = 4 * time.Second
	// syncLooks is how often a backup waits that long for the files of the other copies.
	syncLooks = 15
)

// awaitCopies waits until the job's node has had all files of the other copies of a replicated folder. It returns why
// some files cannot get there, by the nodes that have them.
func (c Relay) awaitCopies(ctx context.Context, job Job) (gaps map[string]string, err error) {
	s, err := c.Look(ctx)
	if err != nil {
		return nil, err
	}
	name := job.Volumes[0].Name
	var pending []string
	for _, n := range s.Nodes {
		if report, _ := n.Folder(name); report.Complete && n.Name != job.Node {
			pending = append(pending, n.Name)
		}
	}
	report := func(node string) api.FolderReport {
		record, _ := s.Node(node)
		report, _ := record.Folder(name)
		return report
	}
	for look := 0; look < syncLooks && len(pending) > 0; look++ {
		if err := backoff.Sleep(ctx, reportDelay); err != nil {
			return nil, err
		}
		if s, err = c.Look(ctx); err != nil {
			return nil, err
		}
		pending = slices.DeleteFunc(pending, func(node string) bool { return !mayLack(report(job.Node), report(node)) })
	}
	gaps = map[string]string{}
	for _, node := range pending {
		if why := obstacle(report(job.Node), report(node)); why != "" {
			gaps[node] = "some of its files may not be on " + job.Node + ", whose copy is in the backup: " + why
		}
	}
	return gaps, nil
}

// mayLack reports whether the saved copy may lack files of another one that runs.
func mayLack(saved, other api.FolderReport) bool {
	synced := slices.Contains(other.Synced, api.ShortDevice(saved.Device))
	return saved.Device != "" && other.Complete && (!synced || other.Error != "" || saved.Error != "")
}

// obstacle returns what keeps these files away. It returns "" if they are only on their way, as always in a busy folder.
func obstacle(saved, other api.FolderReport) string {
	if slices.Contains(other.Apart, api.ShortDevice(saved.Device)) {
		return "the copies are not connected"
	}
	return cmp.Or(other.Error, saved.Error)
}
