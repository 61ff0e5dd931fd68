package backup

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"devctl/api"
)

// Volume describes a tar.gz file with what one snapshot has added to the restic repository of a volume.
type Volume struct {
	Name     string `json:"name"`
	Snapshot string `json:"snapshot"` // restic's ID
	KeyID    string `json:"keyId"`
	// Needs are the backups with the rest of the repository, oldest first.
	Needs []string `json:"needs,omitempty"`
	File
}

// Volume returns a volume and the number of its file, or -1 if the backup does not have it.
func (i Info) Volume(name string) (v Volume, file int) {
	at := slices.IndexFunc(i.Volumes, func(v Volume) bool { return v.Name == name })
	if at < 0 {
		return v, -1
	}
	return i.Volumes[at], len(i.Files()) - len(i.Volumes) + at
}

// CopyVolume writes all files that a restore of a volume needs, one after the other. restic checks their content.
func CopyVolume(ctx context.Context, w io.Writer, from Reader, name, volume string) error {
	last, err := from.Find(ctx, name)
	if err != nil {
		return err
	}
	v, _ := last.Volume(volume)
	for _, part := range append(slices.Clone(v.Needs), name) {
		if err := copyPart(ctx, w, from, part, volume); err != nil {
			return fmt.Errorf("read its part in backup %s: %w", part, err)
		}
	}
	return nil
}

func copyPart(ctx context.Context, w io.Writer, from Reader, name, volume string) error {
	info, err := from.Find(ctx, name)
	if err != nil {
		return err
	}
	_, number := info.Volume(volume)
	if number < 0 {
		return ErrNoFile
	}
	file, err := from.Open(ctx, info, number)
	if err != nil {
		return err
	}
	defer file.Close()
	_, err = io.Copy(w, file)
	return err
}

// OldDumpsWarning describes the OldDumps in one line. It returns "" if there are none.
func (i Info) OldDumpsWarning() string {
	if len(i.OldDumps) == 0 {
		return ""
	}
	return fmt.Sprintf("backup %s has the files of %s without a new dump, because no instance was there to run %s: "+
		"use the files, and do not load the older dump over them", i.Name, strings.Join(i.OldDumps, ", "), api.LabelBackupCommand)
}
