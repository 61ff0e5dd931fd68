package localcloud

import (
	"context"
	"errors"
	"io"
	"testing"

	"github.com/moby/moby/client"

	"devctl/internal/backup"
	"devctl/internal/clouds/localcloud/localcloudtest"
)

// TestReadMounted checks that a missing folder in a volume means that there are no backups. A missing container does
// not mean this.
func TestReadMounted(t *testing.T) {
	const stack = "lctest-volume"
	c := connect(t)
	set, err := localcloudtest.Set()
	if err != nil {
		t.Fatal(err)
	}
	if err := c.EnsureArtifacts(t.Context(), set, func(line string) { t.Log(line) }); err != nil { // a container needs an image
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := RemoveBackups(context.Background(), stack); err != nil {
			t.Error(err)
		}
	})
	if all, err := Backups(t.Context(), stack); err != nil || len(all) != 0 {
		t.Errorf("without a volume there are the backups %v, %v", all, err)
	}
	if _, err := c.API.VolumeCreate(t.Context(), client.VolumeCreateOptions{Name: BackupVolume(stack)}); err != nil {
		t.Fatal(err)
	}
	helper, err := c.createReader(t.Context(), stack, backupMount(stack, true))
	if err != nil {
		t.Fatal(err)
	}
	read := func() error {
		return c.readMounted(t.Context(), helper, backupMount(stack, true), backup.InfoDir, func(string, io.Reader) error { return nil })
	}
	if err := read(); !errors.Is(err, errNotInVolume) {
		t.Errorf("an empty volume gives %v", err)
	}
	if err := c.removeContainer(t.Context(), helper); err != nil {
		t.Fatal(err)
	}
	if err := read(); err == nil || errors.Is(err, errNotInVolume) {
		t.Errorf("a container that is gone gives %v", err)
	}
}
