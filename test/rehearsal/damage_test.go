package rehearsal

import (
	"fmt"
	"net/http"
	"path"
	"slices"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/kind"
	"devctl/test/program"
	"devctl/test/rehearsal/lab"
)

// ledger writes to SQLite all the time.
const ledger = `services:
  ledger:
    build: ./ledger
    command: [sh, -c, 'while echo "INSERT INTO ticks VALUES (1);"; do sleep 1; done |
      sqlite3 -cmd ".timeout 9000" -cmd "PRAGMA journal_mode=WAL; CREATE TABLE IF NOT EXISTS ticks(n)" /data/db']
    stop_signal: SIGKILL
    mem_limit: 32m
    volumes: ["ledger:/data"]
`

// damage spoils three files in the bucket. The stack must notice each, and its next backup must restore. It needs the step team.
func (s *scenario) damage() {
	s.addLedger()
	s.Devctl("backup", "create")

	s.Check(s.Store.Delete(backups, s.lastVolumeFile()))
	s.Devctl("backup", "create")
	s.Devctl("backup", "verify")
	if listed := s.Devctl("backup", "list"); !strings.Contains(listed, "damaged") {
		s.T.Errorf("no backup is marked as damaged:\n%s", listed)
	}

	cut := s.lastBaseBackup()
	s.spoil(cut, func(data []byte) []byte { return data[:len(data)/2] })
	s.Devctl("backup", "create")
	s.Devctl("backup", "verify")
	if s.lastBaseBackup() == cut {
		s.T.Error("PostgreSQL has no new base backup")
	}

	s.spoil(s.lastVolumeFile(), func(data []byte) []byte {
		data[len(data)/2]++
		return data
	})
	damaged := s.waitHealthy().Backups.Last.Name
	s.makeVerificationDue()
	s.waitFor("a full backup after the damage", func(st api.Status) bool {
		return st.Backups.Verify.Problem != "" && st.Backups.Damage == "" && st.Backups.Last.Name != damaged
	})

	s.writeWiki("a mistake")
	s.sqlite("DELETE FROM notes")
	s.restore()
	s.Until("the wiki", s.checkWiki)
	s.restoreUpload()
}

func (s *scenario) addLedger() {
	s.Write("stacks/ledger/Dockerfile", "FROM "+program.Shell(s.T, "sqlite3")+"\n")
	s.compose = strings.NewReplacer("services:\n", ledger, "volumes: {", "volumes: {ledger: {}, ").Replace(s.compose)
	s.Write("stacks/compose.yaml", s.compose)
	s.Devctl("deploy")

	s.sqlite(fmt.Sprintf("CREATE TABLE IF NOT EXISTS notes AS SELECT '%s'", value))
	s.checks["SQLite"] = func() error {
		got, err := s.Try(sqliteCommand("PRAGMA integrity_check; SELECT * FROM notes")...)
		return wantText(got, err, "ok\n"+value+"\n")
	}
}

func (s *scenario) sqlite(statement string) { s.Devctl(sqliteCommand(statement)...) }

func sqliteCommand(statement string) []string {
	return []string{"exec", "ledger", "--", "sqlite3", "-cmd", ".timeout 9000", "/data/db", statement}
}

// lastVolumeFile returns the key of a volume's file in the latest backup. These files come last.
func (s *scenario) lastVolumeFile() string {
	keys, err := s.Store.Keys(backups, path.Join(lab.Stack, s.waitHealthy().Backups.Last.Name)+"/")
	s.Check(err)
	return slices.Max(keys)
}

// lastBaseBackup returns the key of the first piece of PostgreSQL's latest base backup.
func (s *scenario) lastBaseBackup() string {
	keys, err := s.Store.Keys(backups, path.Join(lab.Stack, backup.LogDir)+"/")
	s.Check(err)
	return slices.Max(lists.Filter(keys, func(key string) bool { return strings.HasSuffix(key, ".piece.0") }))
}

func (s *scenario) spoil(key string, change func([]byte) []byte) {
	data, err := s.Store.Get(backups, key)
	s.Check(err)
	s.Check(s.Store.Put(backups, key, change(data)))
}

// makeVerificationDue changes the date in etcd, as if a week had passed.
func (s *scenario) makeVerificationDue() {
	const script = `cp %[1]s/ca.crt %[2]s/controller.* /run/
		for file in ca.crt controller.crt controller.key; do podman cp /run/$file etcd:/tmp/; rm /run/$file; done
		ctl="podman exec -i etcd etcdctl --endpoints=https://127.0.0.1:%[3]d --cacert=/tmp/ca.crt --cert=/tmp/controller.crt --key=/tmp/controller.key"
		old=$($ctl get --print-value-only %[4]s </dev/null)
		printf %%s "$old" | sed 's/"nextVerify":"[^"]*"/"nextVerify":"%[5]s"/' | $ctl put %[4]s`
	now := time.Now().UTC().Format(time.RFC3339)
	s.Devctl("exec", "main-1", "--", "sh", "-ec", fmt.Sprintf(script, api.PKIDir, api.NodePKIDir, api.EtcdClientPort, kind.Backups, now))
}

// restoreUpload deletes a file of the replicated volume, and gets it back as the guide says.
func (s *scenario) restoreUpload() {
	o := readOutputs(s.Lab)
	_, _, err := o.browse(http.MethodDelete, "https://"+wikiHost+"/upload", "")
	s.Check(err)
	if s.checkWiki() == nil {
		s.T.Fatal("the upload is still there")
	}

	if listed := s.Devctl("backup", "files", "--volume", "uploads"); !strings.Contains(listed, "upload") {
		s.T.Errorf("the backup has these files:\n%s", listed)
	}
	s.Devctl("backup", "restore", "--latest", "--volume", "uploads", "--path", "upload")
}
