package controller

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"devctl/api"
	"devctl/images"
	"devctl/internal/backup"
	"devctl/internal/controller/controllertest"
	"devctl/internal/kinds"
	"devctl/internal/kinds/kind"
	"devctl/stacks"
	"devctl/test/poll"
)

const noteKey kind.Key[string] = api.KeyRoot + "note"

// ifNotes returns the values if the spec has turned the kind on.
func ifNotes[T any](d api.Deployment, values ...T) []T {
	if !kind.Value[bool](d, "devctl:notes") {
		return nil
	}
	return values
}

// notes is a kind that the product does not know. It runs on the first worker, and keeps one note in etcd.
var notes = kind.Kind{
	Units: func(d api.Target, _ []api.Assignment) []kind.Unit {
		image := d.Images.Ref("notes")
		text := fmt.Sprintf("[Service]\nExecStart=podman run %s --size=%d\n", image, kind.Value[kind.Bytes](d.Deployment, "devctl:notes.size"))
		a := api.Assignment{Node: kind.Group(d.Nodes, api.RoleWorker)[0].Name, Unit: "notes.service", Text: text, Service: "devctl/notes"}
		return ifNotes(d.Deployment, kind.Unit{Assignment: a, Image: image, Reason: "it is the first worker"})
	},
	Keeper: func(kind.Controller) kind.Keeper { return kind.Keeper{Key: noteKey, Wakes: true} },
	Spec: kind.Spec{
		Settings: []kind.Setting{
			{Key: "devctl:notes", Doc: "A board for one note.", Want: "a mapping with the keys port and size"},
			kind.PortSetting("devctl:notes.port", "the board", 8100),
			{Key: "devctl:notes.size", Default: kind.Bytes(1 << 10), Doc: "Size of the note.", Want: "a size"},
		},
		Images: func(d api.Deployment) []kind.Image {
			return ifNotes(d, kind.Image{Name: "notes", Role: api.RoleWorker, Sources: fstest.MapFS{"notes/Containerfile": {Data: []byte("ARG BASE\nFROM ${BASE}\n")}}})
		},
		Ports: func(d api.Deployment) []kind.Port {
			return ifNotes(d, kind.Open("notes-stats", api.RoleWorker, 8102, 8102, kind.Admins))
		},
		Listeners: func(d api.Deployment) []api.Listener {
			const key = "devctl:notes.port"
			return ifNotes(d, api.Listener{Name: "notes", User: "the board", Setting: key, Port: kind.Value[int](d, key), Role: api.RoleWorker, Target: 8101})
		},
	},
	Access: kind.Access{
		Rights: func(_ api.Role, assigned []api.Assignment) []kind.Right {
			if !slices.ContainsFunc(assigned, func(a api.Assignment) bool { return a.Service == "devctl/notes" }) {
				return nil
			}
			return []kind.Right{{Key: noteKey.String(), Write: true}}
		},
	},
	Health: kind.Health{
		Status: func(v kind.View) kind.Status {
			return kind.Status{Rows: ifNotes(v.Deployment, api.KindStatus{Name: "notes", Text: noteKey.In(v.Values)})}
		},
	},
	Archives: func(d api.Deployment) []kind.Archive {
		return ifNotes(d, kind.Archive{Name: "notes", Save: saveNote, Restore: restoreNote})
	},
}

func saveNote(ctx context.Context, c kind.Controller, w io.Writer) error {
	s, err := c.Look(ctx)
	if err == nil {
		_, err = io.WriteString(w, noteKey.In(s.Values))
	}
	return err
}

func restoreNote(ctx context.Context, c kind.Controller, r io.Reader) error {
	text, err := io.ReadAll(r)
	if err != nil {
		return err
	}
	return noteKey.Update(ctx, c.Store, func(note *string) error {
		if *note != "" {
			return kind.ErrNotEmpty
		}
		*note = string(text)
		return nil
	})
}

const notesSpec = "config:\n  devctl:provider: local\n  devctl:redis: {shards: 0}\n  devctl:backups: {every: never}\n"

// withNotes adds the kind to the list, so its test must not be parallel. It returns a spec with more lines, on loopback.
func withNotes(t *testing.T, lines string) (*stacks.Spec, api.Deployment) {
	t.Helper()
	before := kinds.All
	kinds.All = append(slices.Clone(before), notes)
	t.Cleanup(func() { kinds.All = before })
	spec, err := stacks.Parse("spec", []byte(notesSpec+lines), controllertest.Stack)
	if err != nil {
		t.Fatal(err)
	}
	set, err := spec.LoadImages(fstest.MapFS{"etcd": {}, "etcdctl": {}, images.DaemonBinary: {}})
	if err != nil {
		t.Fatal(err)
	}
	spec.Network.CIDR = "127.0.0.0/24"
	return spec, spec.Deployment(set.Deployed(), nil)
}

func TestNewKindCostsNothingUnlessUsed(t *testing.T) {
	spec, d := withNotes(t, "")
	if all := fmt.Sprint(d, spec.Firewall(), spec.RoleImages()); strings.Contains(all, "notes") {
		t.Errorf("the stack has a part of it: %s", all)
	}
}

func TestNewKindInTheSpec(t *testing.T) {
	spec, d := withNotes(t, "  devctl:notes: {}\n")
	spec.AdminCIDRs, spec.Endpoint.ClientCIDRs = []string{"192.0.2.0/24"}, []string{"203.0.113.0/24"}
	parse := func(value string) error {
		_, err := stacks.Parse("spec", []byte(notesSpec+"  devctl:notes: "+value), controllertest.Stack)
		return err
	}
	for want, got := range map[string]any{
		"notes-from-worker worker worker [] tcp 8101":             spec.Firewall(),
		"notes-stats-from-admins worker  [192.0.2.0/24] tcp 8102": spec.Firewall(),
		"port-8100-from-clients worker  [203.0.113.0/24] tcp":     spec.Firewall(),
		"worker:[haproxy keepalived restic notes]":                spec.RoleImages(),
		"8100:the board 8101:the board":                           kinds.TakenPorts(d),
		"A board for one note.":                                   string(stacks.Schema()),
		"did you mean port?":                                      parse("{prot: 1}"),
		"is 1, must be a port":                                    parse("{port: 1}"),
		"is 7020, must be another port":                           parse("{port: 7020}"),
	} {
		if !strings.Contains(fmt.Sprint(got), want) {
			t.Errorf("%q is not in %v", want, got)
		}
	}
}

// TestNewKindRuns follows the kind from its spec to a restore, with a real controller and etcd.
func TestNewKindRuns(t *testing.T) {
	_, d := withNotes(t, "  devctl:notes: {port: 8200, size: 2KiB}\n")
	c, ctx, dir := newCluster(t, 1), t.Context(), backup.Dir(filepath.Join(t.TempDir(), "backups"))
	c.backups = dir
	c.control(1, wholeRedis())
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	cli, workers := c.admin(), kind.Group(d.Nodes, api.RoleWorker)
	first, _ := c.join(workers[0])
	second, _ := c.join(workers[1])
	startAgent(t, c, workers[0], first)
	startAgent(t, c, workers[1], second)
	must(cli.Deploy(ctx, api.DeployRequest{Deployment: d, Secrets: testSecrets}))

	poll.Until(t, "its unit and its listener are assigned", func() error {
		now, err := cli.Assignments(ctx)
		for _, want := range []string{"worker-1 notes.service", "run localhost/devctl/notes:", "--size=2048", ":8200", workers[0].Address + ":8101"} {
			if !strings.Contains(fmt.Sprint(now.Assignments), want) {
				err = errors.Join(err, fmt.Errorf("%q is missing", want))
			}
		}
		return err
	})
	if _, err := c.etcd(second).Put(ctx, noteKey.String(), `"no"`); !errors.Is(err, rpctypes.ErrPermissionDenied) {
		t.Errorf("a worker without the unit writes the note: %v", err)
	}
	shows := func(note string) {
		t.Helper()
		poll.Until(t, "the status has the note, and no backup runs", func() error {
			st, err := cli.Status(ctx)
			if err == nil && (!slices.Equal(st.Kinds, []api.KindStatus{{Name: "notes", Text: note}}) || st.Backups.Backup.Running()) {
				err = fmt.Errorf("it has %v and %+v", st.Kinds, st.Backups.Backup)
			}
			return err
		})
	}
	board := c.etcd(first)
	for _, note := range []string{"", "milk"} {
		must(board.Put(ctx, noteKey.String(), `"`+note+`"`))
		shows(note)
		must(cli.Backup(ctx))
		shows(note)
	}
	saved, err := dir.List()
	if err != nil || len(saved) != 1 {
		t.Fatalf("backups: %v, %v; want only the one with a note", saved, err)
	}
	file, err := cli.Archive(ctx, "notes")
	must(file, err)
	defer file.Close()
	var text strings.Builder
	must(backup.Copy(&text, file))
	upload := func(size int) func() (io.ReadCloser, error) {
		return func() (io.ReadCloser, error) { return io.NopCloser(strings.NewReader(text.String()[:size])), nil }
	}
	for _, open := range []func() (io.ReadCloser, error){nil, upload(text.Len())} {
		if refusal, is := errors.AsType[*api.Error](cli.RestoreArchive(ctx, saved[0].Name, "notes", open)); !is || *refusal != *kind.ErrNotEmpty {
			t.Errorf("a restore over a note: %v", refusal)
		}
		must(board.Delete(ctx, noteKey.String()))
		if cli.RestoreArchive(ctx, saved[0].Name, "notes", upload(text.Len()-1)) == nil {
			t.Error("a partial file was restored")
		}
		shows("")
		must(nil, cli.RestoreArchive(ctx, saved[0].Name, "notes", open))
		shows("milk")
	}

	d.Stack, d.Settings["devctl:notes.colour"] = "", []byte(`"red"`)
	if _, err := cli.Deploy(ctx, api.DeployRequest{Deployment: d}); !strings.Contains(api.RefusedField(err), "devctl:notes.colour") {
		t.Errorf("a setting of a newer devctl: %v", err)
	}
}
