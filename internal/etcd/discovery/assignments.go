package discovery

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/api"
)

// ErrNoContent means that etcd does not have a shared file of an assignment.
var ErrNoContent = errors.New("it does not exist")

// contentAttempts is how often a shared file is requested. Each attempt goes to another member.
const contentAttempts = 3

// EncodeContent returns the value of a shared file's key. It is text, like all values.
func EncodeContent(content string) string {
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	_, _ = io.WriteString(w, content) // a buffer does not fail
	_ = w.Close()
	return base64.StdEncoding.EncodeToString(b.Bytes())
}

// getContent reads a shared file as of a revision. The leader may have deleted it since.
func getContent(ctx context.Context, cli *clientv3.Client, hash string, known api.Contents, revision int64) (string, error) {
	if len(known) > 0 {
		text, _ := getEncoded(ctx, cli, PatchKey(hash), revision) // the whole file will do
		if content, fits := applyPatch(text, known, hash); fits {
			return content, nil
		}
	}
	return getEncoded(ctx, cli, SharedKey(hash), revision)
}

// getEncoded reads a value from EncodeContent.
func getEncoded(ctx context.Context, cli *clientv3.Client, key string, revision int64) (_ string, err error) {
	var resp *clientv3.GetResponse
	for attempt := 0; resp == nil && attempt < contentAttempts; attempt++ {
		ctx, cancel := context.WithTimeout(ctx, callTimeout)
		resp, err = cli.Get(ctx, key, clientv3.WithRev(revision))
		cancel()
	}
	if err != nil {
		return "", err
	}
	if len(resp.Kvs) == 0 {
		return "", ErrNoContent
	}
	r, err := gzip.NewReader(base64.NewDecoder(base64.StdEncoding, bytes.NewReader(resp.Kvs[0].Value)))
	if err != nil {
		return "", err
	}
	var content strings.Builder
	_, err = io.Copy(&content, r)
	return content.String(), err
}

// Complete returns an assignment with the contents of its shared files. It reads those that are not known as of a revision, and adds
// them to known. After an error, it returns the assignment as it was.
func Complete(ctx context.Context, cli *clientv3.Client, a api.Assignment, known api.Contents, revision int64) (api.Assignment, error) {
	_, missing := known.Fill(a)
	for _, hash := range missing {
		content, err := getContent(ctx, cli, hash, known, revision)
		if err != nil {
			return a, fmt.Errorf("read %s for %s: %w", SharedKey(hash), a.Unit, err)
		}
		known[hash] = content
	}
	a, _ = known.Fill(a)
	return a, nil
}

// FollowAssignments is like Follow, for the assignments of a node by unit. revision is that of the latest one. It does not call changed
// while one of them is invalid or incomplete.
func FollowAssignments(ctx context.Context, cli *clientv3.Client, node string, log *slog.Logger, changed func(all map[string]api.Assignment, revision int64)) error {
	var texts map[string][]byte
	var last map[string]api.Assignment // of these texts
	return Follow(ctx, cli, AssignmentsOf(node), log, func(s Snapshot) {
		others := maps.Clone(s.Values)
		maps.DeleteFunc(others, func(unit string, text []byte) bool { return texts[unit] != nil && bytes.Equal(text, texts[unit]) })
		all, err := ParseAssignments(others)
		if err != nil {
			log.Error("assignments are invalid, keeping the running units", "error", err)
			return
		}
		known := api.Contents{}
		for unit := range s.Values {
			if others[unit] == nil {
				all[unit] = last[unit]
				continue
			}
			known.Take(last[unit])
			if all[unit], err = Complete(ctx, cli, all[unit], known, s.Revision); err != nil {
				log.Warn("assignments are incomplete, keeping the running units", "error", err)
				return
			}
		}
		texts, last = s.Values, all
		changed(all, s.Written)
	})
}
