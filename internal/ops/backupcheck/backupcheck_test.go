package backupcheck

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"devctl/internal/backup"
	"devctl/internal/clouds/localcloud"
	"devctl/internal/kinds/postgres/postgreshost"
	"devctl/internal/kinds/web/ingress"
	"devctl/internal/postgres/pgbackrest"
	"devctl/test/size"
)

type silent struct{}

func (silent) Start(string) {}
func (silent) Wait(string)  {}
func (silent) Done(string)  {}

func TestExportDecryptsCertificates(t *testing.T) {
	t.Parallel()
	var archive bytes.Buffer
	packed := gzip.NewWriter(&archive)
	sealed, err := backup.Seal("key", map[string]string{"wiki.test": "PEM"})
	if err := errors.Join(err, json.NewEncoder(packed).Encode(sealed), packed.Close()); err != nil {
		t.Fatal(err)
	}
	dir, out := backup.Dir(t.TempDir()), t.TempDir()
	info := backup.Info{Time: time.Now()}
	info.Name = backup.Name(info.Time)
	file, err := dir.Write(t.Context(), info.Name, 0, &archive)
	info.Archives = []backup.Archive{{Name: ingress.Archive, File: file}}
	if err := errors.Join(err, dir.Finish(t.Context(), info)); err != nil {
		t.Fatal(err)
	}
	b := Backup{Info: info, Files: dir, Show: silent{}, Keys: func(string) (string, error) { return "key", nil }}
	report, err := b.Export(t.Context(), out)
	got, _ := os.ReadFile(filepath.Join(out, "certificates.json"))
	if err != nil || string(got) != `{"wiki.test":"PEM"}`+"\n" {
		t.Errorf("got %q, %+v, %v", got, report, err)
	}
}

// A page that was already damaged on its node has the right hash in the backup.
func TestDamagedPageIsFound(t *testing.T) {
	t.Parallel()
	size.Long(t, "it builds the image")
	const damaged = `initdb --no-sync --data-checksums "$1"
echo rot | dd of="$1/base/5/1255" bs=1 seek=8000 conv=notrunc`
	b := Backup{Scratch: localcloud.Scratch, Show: silent{}}
	err := b.withContainer(t.Context(), imageOf(postgreshost.Kind, postgreshost.Setting), func(c container) error {
		if _, err := c.output(t.Context(), shell(damaged, pgbackrest.DataDir)...); err != nil {
			return err
		}
		_, err := checkDatabases(t.Context(), c)
		return err
	})
	if err == nil || !strings.Contains(err.Error(), "checksum verification failed") {
		t.Errorf("got %v", err)
	}
}
