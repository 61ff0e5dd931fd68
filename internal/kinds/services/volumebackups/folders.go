package volumebackups

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"sync"
	"time"

	"devctl/api"
	"devctl/internal/base/backoff"
	"devctl/internal/base/lists"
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

// mergeReplicated does a Merge while the volume's services on all other nodes are stopped. These would keep using the
// old files, or write over the new ones. They start again when they have the new files, or when the request ends.
func (c Relay) mergeReplicated(ctx context.Context, job Job,
	forward func(context.Context, Job, io.Reader) (io.ReadCloser, error)) (io.ReadCloser, error) {
	s, err := c.Look(ctx)
	if err != nil {
		return nil, err
	}
	var others []string
	for _, a := range s.Assignments {
		if a.Node != job.Node && a.Instance != nil && slices.Contains(a.Instance.Folders, job.Volumes[0].Name) {
			others = lists.Union(others, []string{a.Node})
		}
	}
	if len(others) == 0 {
		return forward(ctx, job, http.NoBody)
	}

	for _, node := range others {
		stop := Job{Step: Stop, Node: node, Volumes: job.Volumes}
		stopped, err := forward(ctx, stop, http.NoBody)
		if err == nil {
			defer stopped.Close()
			_, _, err = readResult(stopped)
		}
		if err != nil {
			return nil, fmt.Errorf("nothing was replaced: stop the services on %s: %w", node, err)
		}
	}
	if _, err := c.awaitCopies(ctx, job); err != nil { // their last writes must not arrive after the restored files
		return nil, err
	}

	answer, err := forward(ctx, job, http.NoBody)
	if err != nil {
		return nil, err
	}
	defer answer.Close()
	merged, err := io.ReadAll(answer)
	if err != nil {
		return nil, fmt.Errorf("read the answer of %s: %w", job.Node, err)
	}

	var arriving sync.WaitGroup
	for _, node := range others {
		// The files are restored, whatever the result is.
		arriving.Go(func() { _, _ = c.awaitCopies(ctx, Job{Node: node, Volumes: job.Volumes}) })
	}
	arriving.Wait()
	return io.NopCloser(bytes.NewReader(merged)), nil
}
