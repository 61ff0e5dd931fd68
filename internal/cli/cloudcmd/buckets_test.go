package cloudcmd_test

import (
	"encoding/json"
	"fmt"
	"path"
	"regexp"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/cli/clitest"
	"devctl/stacks"
	"devctl/test/program"
)

// writeOwnSpec replaces the example's placeholders, with which devctl creates no stack.
func writeOwnSpec(w *clitest.World, more string) {
	own := strings.NewReplacer("192.0.2.0/24", "192.0.2.7/32", "203.0.113.0/24", "203.0.113.7/32")
	w.Write("stacks/Pulumi.prod.yaml", own.Replace(clitest.ExampleSpecs[stacks.ProviderAWS])+more)
}

// completeBackups gives a world a running stack that completes each backup.
func completeBackups(w *clitest.World) {
	w.Cluster.Task = api.BackupTask{Backup: backup.Name(clitest.Time), Begun: clitest.Time}
	done, st := w.Cluster.Task, clitest.Status()
	done.Ended = clitest.Time
	st.Backups.Backup = &done
	w.Cluster.Statuses = []api.Status{st}
}

func TestUpCreatesTheBucketForBackups(t *testing.T) {
	w, a := newWorld(t, stacks.ProviderAWS, "")
	completeBackups(w)
	w.Env.StateBasis.Key = "of a stack that exists"
	bucket := w.Spec("prod").AWS.Bucket + "-backups"

	clitest.WantWords(t, w.Run("preview").Want(t, 0).Out, "create bucket "+bucket+" for backups; deletes them after 28 days", "$0.025 per GB")
	if len(a.things) > 0 {
		t.Fatalf("the preview has created %v", a.things)
	}

	w.Run("up", "--yes").Want(t, 0, "Prepared bucket "+bucket, "Backed up stack prod")
	a.has(t, "lifecycle "+bucket, "<Expiration><Days>28<")
	if got := w.Cluster.Deploys[0].Deployment.Backups; got.Folder != "s3://"+bucket+"/prod" || got.Minutes != 360 {
		t.Errorf("the controllers get %+v", got)
	}
	if plan := w.Run("preview").Want(t, 0).Out; strings.Contains(plan, "outside the stack") {
		t.Errorf("the next plan is:\n%s", plan)
	}
}

func TestUpCreatesTheBucketForTheState(t *testing.T) {
	w, a := newWorld(t, stacks.ProviderAWS, "")
	writeOwnSpec(w, strings.Replace(elsewhere, "ENDPOINT", a.url, 1))
	w.Environ["DEVCTL_BIN_DIR"], w.Fake.State = path.Dir(program.Built(t, "pulumi")), w.Session.OpenState
	w.Cluster.Statuses = []api.Status{clitest.Status()}
	w.Run("up", "--yes").Want(t, 0, "create  bucket shop-state")
	a.has(t, "versioning shop-state", "<Status>Enabled<")
}

func TestBackupsOutliveTheirStack(t *testing.T) {
	w, a := newWorld(t, stacks.ProviderAWS, "")
	writeOwnSpec(w, backups)
	w.Run("cloud", "setup", "--yes").Want(t, 0)
	name := backup.Name(clitest.Time)
	info, _ := json.Marshal(backup.Info{Name: name, Time: clitest.Time, Secrets: &api.SealedSecrets{KeyID: backup.KeyID("simulated")}})
	a.put(t, "shop-backups", "prod/"+backup.InfoDir+"/"+name+".json", string(info))
	a.put(t, "shop-backups", "staging/project", "devctl")
	wantRules := func(want string) {
		t.Helper()
		var got []string
		for _, rule := range regexp.MustCompile(`<Prefix>(.*?)</Prefix>.*?<Status>(\w+)<`).FindAllStringSubmatch(a.things["lifecycle shop-backups"], -1) {
			got = append(got, rule[1]+rule[2])
		}
		if strings.Join(got, " ") != want {
			t.Errorf("want the rules %s, got %s", want, a.things["lifecycle shop-backups"])
		}
	}

	completeBackups(w)
	a.denied = "lifecycle"
	w.Run("destroy", "--yes").Want(t, 1, "nothing was removed: the bucket's rule would delete the last backup")
	w.Run("destroy", "--yes").Want(t, 0, "until you delete them")
	wantRules("prod/Disabled staging/Enabled")

	outputs := w.Env.Outputs
	w.Env.Outputs, w.Env.Calls = nil, nil
	a.denied = "list"
	w.Run("up", "--yes").Want(t, 1, "nothing was changed: look for backups of an earlier stack", "--start-empty")
	a.denied = ""
	w.Run("up", "--yes").Want(t, 1, "has backup "+name+" of an earlier stack", "devctl -s prod recover", "--start-empty")
	if w.Touched() {
		t.Errorf("up has started: %v", w.Env.Calls)
	}

	w.Env.Outputs = outputs // as after a recovery
	a.denied = "lifecycle"
	w.Run("up", "--yes").Want(t, 1, "its backups are not ready", "devctl -s prod up tries again")
	w.Run("up", "--yes").Want(t, 0, "Backed up stack prod")
	wantRules("staging/Enabled prod/Enabled")
}

func TestSpacesKeepDeletedBackups(t *testing.T) {
	const oldRule = "<LifecycleConfiguration><Rule><ID>%s</ID><Status>Enabled</Status><Filter><Prefix/></Filter>" +
		"<Expiration><Days>40</Days></Expiration></Rule></LifecycleConfiguration>"
	w, a := newWorld(t, stacks.ProviderDigitalOcean, backups)
	a.put(t, "shop-backups", "prod/project", "devctl")
	a.things["versioning shop-backups"] = "<VersioningConfiguration/>"

	a.things["lifecycle shop-backups"] = fmt.Sprintf(oldRule, "of the user")
	w.Run("cloud", "setup", "--yes").Want(t, 0, "keep  bucket shop-backups")

	a.things["lifecycle shop-backups"] = fmt.Sprintf(oldRule, "devctl")
	w.Run("cloud", "setup", "--yes").Want(t, 0, "update  bucket shop-backups")
	a.has(t, "versioning shop-backups", "<Status>Enabled<")
	a.has(t, "lifecycle shop-backups", "<Expiration><Days>40<", "<NoncurrentDays>7<")
}

func TestSetupKeepsTheSettingsOfExistingBuckets(t *testing.T) {
	w, a := newWorld(t, stacks.ProviderAWS, shared)
	a.put(t, "shop-state", "invoice.pdf", "keep this")
	a.things["versioning shop-state"] = "<VersioningConfiguration/>"
	a.things["lifecycle shop-state"] = "<LifecycleConfiguration><Rule><ID>logs</ID><Status>Enabled</Status>" +
		"<Filter><Prefix>logs/</Prefix></Filter><Expiration><Days>40</Days></Expiration></Rule></LifecycleConfiguration>"
	a.things["policy shop-backups"] = "of the company"

	w.Run("cloud", "setup", "--yes").Want(t, 0, "update  bucket shop-state", "old versions of other files")
	a.has(t, "versioning shop-state", "<Status>Enabled<")
	a.has(t, "lifecycle shop-state", "<Days>40<", "<Prefix>team/.pulumi/<", "<NoncurrentDays>30<")
	a.has(t, "policy shop-backups", "of the company")
	w.Run("cloud", "setup", "--yes").Want(t, 0, "keep  bucket shop-state")
}
