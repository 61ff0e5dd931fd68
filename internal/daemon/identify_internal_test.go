package daemon

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/internal/clouds/metadata"
)

// fakeCloud returns the configured answers.
type fakeCloud struct {
	machine metadata.Machine
	mains   string
	founds  bool
	err     error
	asked   []string // arguments of Founds

	mu sync.Mutex // for what changes during a request
}

func (f *fakeCloud) Machine(context.Context) (metadata.Machine, error) { return f.machine, f.err }

func (f *fakeCloud) Mains(context.Context) (string, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.mains, f.err
}

func (f *fakeCloud) say(mains string, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.mains, f.err = mains, err
}

func (f *fakeCloud) Founds(_ context.Context, name, machine, mains string) (bool, error) {
	f.asked = append(f.asked, name+" "+machine+" "+mains)
	return f.founds, f.err
}

func from(values map[string]string) getter { return func(key string) string { return values[key] } }

func TestIdentify(t *testing.T) {
	t.Parallel()
	const (
		names = "main-1,main-2,main-3"
		mains = "main-1=10.20.0.3,main-2=10.20.0.4,main-3=10.20.0.5"
	)
	aws := metadata.Machine{ID: "i-0123456789abcdef0", Region: "eu-central-1", Zone: "eu-central-1b", Address: "10.20.0.4"}
	droplet := metadata.Machine{ID: "412345678", Region: "fra1", Zone: "fra1", Address: "10.20.0.4"}
	for _, tc := range []struct {
		name    string
		env     map[string]string
		cloud   *fakeCloud
		founded bool
		want    []setting
		err     string
	}{
		{
			name:  "elastic worker",
			env:   map[string]string{keyRole: "worker", keyMains: mains},
			cloud: &fakeCloud{machine: aws},
			want:  []setting{{keyInstance, "i-0123456789abcdef0"}, {keyNode, "worker-9abcdef0"}, {keyZone, "eu-central-1b"}, {keyAddress, "10.20.0.4"}},
		}, {
			name:  "slot on AWS",
			env:   map[string]string{keyRole: "data", keyNode: "data-2", keyZone: "eu-central-1b", keyAddress: "10.20.0.4", keyMains: mains},
			cloud: &fakeCloud{machine: aws},
			want:  []setting{{keyInstance, "i-0123456789abcdef0"}},
		}, {
			name:  "main that may found",
			env:   map[string]string{keyRole: "main", keyNode: "main-2", keyZone: "eu-central-1b", keyAddress: "10.20.0.4", keyMains: mains},
			cloud: &fakeCloud{machine: aws, founds: true},
			want:  []setting{{keyInstance, "i-0123456789abcdef0"}, {keyEtcd, "new"}},
		}, {
			name:    "main with etcd's data, even if others answer",
			env:     map[string]string{keyRole: "main", keyNode: "main-2", keyZone: "eu-central-1b", keyAddress: "10.20.0.4", keyMains: mains},
			cloud:   &fakeCloud{machine: aws, founds: true},
			founded: true,
			want:    []setting{{keyInstance, "i-0123456789abcdef0"}, {keyEtcd, "join"}},
		}, {
			name:  "main on DigitalOcean that replaces one",
			env:   map[string]string{keyRole: "main", keyNode: "main-2", keyMainNames: names},
			cloud: &fakeCloud{machine: droplet, mains: mains},
			want: []setting{{keyInstance, "412345678"}, {keyZone, "fra1"}, {keyAddress, "10.20.0.4"},
				{keyMains, mains}, {keyEtcd, "join"}},
		}, {
			name:  "worker on DigitalOcean",
			env:   map[string]string{keyRole: "worker", keyMainNames: names},
			cloud: &fakeCloud{machine: metadata.Machine{ID: "412345679", Region: "fra1", Zone: "fra1", Address: "10.20.0.9"}, mains: mains},
			want: []setting{{keyInstance, "412345679"}, {keyNode, "worker-12345679"}, {keyZone, "fra1"}, {keyAddress, "10.20.0.9"},
				{keyMains, mains}},
		}, {
			name:  "data node without a name",
			env:   map[string]string{keyRole: "data", keyMains: mains},
			cloud: &fakeCloud{machine: aws},
			err:   `DEVCTL_NODE is missing: Ignition sets it on nodes of role "data"`,
		}, {
			name:  "another zone than planned",
			env:   map[string]string{keyRole: "data", keyNode: "data-2", keyZone: "eu-central-1a", keyMains: mains},
			cloud: &fakeCloud{machine: aws},
			err:   "DEVCTL_ZONE is eu-central-1a in the machine's configuration, but the cloud reports eu-central-1b",
		}, {
			name:  "mains that are older than this machine",
			env:   map[string]string{keyRole: "main", keyNode: "main-2", keyMainNames: names},
			cloud: &fakeCloud{machine: droplet, mains: strings.ReplaceAll(mains, "10.20.0.4", "10.20.0.44"), founds: true},
			err:   "DEVCTL_MAINS still has main-2 at 10.20.0.44, but this machine is at 10.20.0.4",
		}, {
			name:  "half of the mains",
			env:   map[string]string{keyRole: "main", keyNode: "main-2", keyMainNames: names},
			cloud: &fakeCloud{machine: droplet, mains: "main-1=10.20.0.3,main-2=10.20.0.4", founds: true},
			err:   "DEVCTL_MAINS contains main-1, main-2, but the main nodes are main-1, main-2, main-3",
		}, {
			name:  "more mains than this machine knows",
			env:   map[string]string{keyRole: "worker", keyMainNames: names},
			cloud: &fakeCloud{machine: droplet, mains: mains + ",main-4=10.20.0.6,main-5=10.20.0.7"},
			want: []setting{{keyInstance, "412345678"}, {keyNode, "worker-12345678"}, {keyZone, "fra1"}, {keyAddress, "10.20.0.4"},
				{keyMains, mains + ",main-4=10.20.0.6,main-5=10.20.0.7"}},
		}, {
			name:  "a main after the stack has shrunk",
			env:   map[string]string{keyRole: "main", keyNode: "main-2", keyMainNames: names + ",main-4,main-5"},
			cloud: &fakeCloud{machine: droplet, mains: mains},
			want:  []setting{{keyInstance, "412345678"}, {keyZone, "fra1"}, {keyAddress, "10.20.0.4"}, {keyMains, mains}, {keyEtcd, "join"}},
		}, {
			name:  "a new main before the list has grown",
			env:   map[string]string{keyRole: "main", keyNode: "main-4", keyMainNames: names + ",main-4,main-5"},
			cloud: &fakeCloud{machine: droplet, mains: mains},
			err:   "DEVCTL_MAINS contains main-1, main-2, main-3, but the main nodes are main-1, main-2, main-3, main-4, main-5",
		}, {
			name:  "one address for two",
			env:   map[string]string{keyRole: "worker", keyMainNames: names},
			cloud: &fakeCloud{machine: droplet, mains: "main-1=10.20.0.3,main-2=10.20.0.3,main-3=10.20.0.5"},
			err:   "DEVCTL_MAINS has two nodes at one address",
		}, {
			name:  "an empty answer",
			env:   map[string]string{keyRole: "worker", keyMainNames: names},
			cloud: &fakeCloud{machine: droplet},
			err:   "DEVCTL_MAINS contains , but the main nodes are main-1, main-2, main-3",
		}, {
			name:  "an address that is none",
			env:   map[string]string{keyRole: "worker", keyMainNames: names},
			cloud: &fakeCloud{machine: droplet, mains: "main-1=,main-2=10.20.0.3,main-3=10.20.0.5"},
			err:   `DEVCTL_MAINS has "main-1=", want NAME=ADDRESS`,
		}, {
			name:  "an unexpected main",
			env:   map[string]string{keyRole: "main", keyNode: "main-9", keyMainNames: names},
			cloud: &fakeCloud{machine: droplet, mains: mains, founds: true},
			err:   "main-9 is not a main node: the main nodes are main-1, main-2, main-3",
		}, {
			name:  "no answer",
			env:   map[string]string{keyRole: "main", keyNode: "main-2", keyMains: mains},
			cloud: &fakeCloud{machine: aws, founds: true, err: errors.New("timeout")},
			err:   "timeout",
		},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			got, err := identifyOnce(t.Context(), tc.cloud, from(tc.env), tc.founded)
			if d := cmp.Diff(tc.want, got, cmp.AllowUnexported(setting{})); d != "" {
				t.Errorf("settings (-want +got):\n%s", d)
			}
			if tc.err == "" && err != nil || tc.err != "" && (err == nil || err.Error() != tc.err) {
				t.Errorf("error = %v\nwant    %s", err, tc.err)
			}
			if tc.founded && len(tc.cloud.asked) > 0 {
				t.Errorf("a main with data asks: %q", tc.cloud.asked)
			}
		})
	}
}

// TestIdentifyWaits checks that identify retries until the cloud responds or ctx ends, and logs each error once.
func TestIdentifyWaits(t *testing.T) {
	t.Parallel()
	var journal bytes.Buffer
	log := slog.New(slog.NewTextHandler(&journal, nil))
	tries := 0
	err := persist(t.Context(), log, "not yet", func() error {
		if tries++; tries < 4 {
			return errors.New("timeout")
		}
		return nil
	})
	if err != nil || tries != 4 || strings.Count(journal.String(), "timeout") != 1 {
		t.Errorf("%v after %d tries, and said:\n%s", err, tries, journal.String())
	}
	ctx, cancel := context.WithCancel(t.Context())
	err = persist(ctx, log, "not yet", func() error { cancel(); return errors.New("timeout") })
	if !errors.Is(err, context.Canceled) || !strings.Contains(err.Error(), "timeout") {
		t.Errorf("error = %v", err)
	}
}
