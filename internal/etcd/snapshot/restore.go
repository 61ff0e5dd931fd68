package snapshot

import (
	"archive/tar"
	"cmp"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"strings"

	"devctl/internal/base/child"
	"devctl/internal/base/lists"
)

// Member is one member of the cluster that is created from a snapshot.
type Member struct{ Name, Peer string } // Peer: URL

// Restoration describes how a cluster is created from a snapshot.
type Restoration struct {
	Etcdutl string   // the program
	File    string   // the snapshot
	Members []Member // all of them
	// Token distinguishes the new cluster from the old one and from every other. Members of different clusters do not talk
	// to each other.
	Token string
}

// revisionBump is how much higher the new cluster's revisions are than the snapshot's. Clients of the old cluster may
// remember later revisions than the snapshot's. These must not be used again for other changes.
const revisionBump = "1000000000"

// Restore creates the data directory of one member in dir, which must not exist. Every member needs its own, created
// from the same file.
func (r Restoration) Restore(ctx context.Context, member Member, dir string) error {
	cluster := lists.Map(r.Members, func(m Member) string { return m.Name + "=" + m.Peer })
	err := child.Run(ctx, r.Etcdutl, "snapshot", "restore", r.File,
		"--data-dir="+dir, "--name="+member.Name, "--initial-advertise-peer-urls="+member.Peer,
		"--initial-cluster="+strings.Join(cluster, ","), "--initial-cluster-token="+r.Token,
		"--bump-revision="+revisionBump, "--mark-compacted")
	if err != nil {
		return fmt.Errorf("create the data of etcd member %s: %w", member.Name, cmp.Or(ctx.Err(), err))
	}
	return nil
}

// Pack writes the folder dir to w as a compressed archive, whose names start with as. All files in it belong to root.
func Pack(w io.Writer, dir, as string) error {
	zipped, err := gzip.NewWriterLevel(w, gzip.BestSpeed) // etcd's log has 64 MB and is mostly empty
	if err != nil {
		return err
	}
	archive := tar.NewWriter(zipped)
	err = filepath.WalkDir(dir, func(file string, e os.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := e.Info()
		if err != nil {
			return err
		}
		rest, err := filepath.Rel(dir, file)
		if err != nil {
			return err
		}
		header := &tar.Header{Name: path.Join(as, filepath.ToSlash(rest)), Mode: 0o600, Typeflag: tar.TypeReg, Size: info.Size(), ModTime: info.ModTime()}
		if e.IsDir() {
			header.Name, header.Mode, header.Typeflag, header.Size = header.Name+"/", 0o700, tar.TypeDir, 0
		}
		if err := archive.WriteHeader(header); err != nil || e.IsDir() {
			return err
		}
		f, err := os.Open(file)
		if err != nil {
			return err
		}
		defer f.Close()
		_, err = io.Copy(archive, f)
		return err
	})
	if err = errors.Join(err, archive.Close(), zipped.Close()); err != nil {
		return fmt.Errorf("pack %s: %w", dir, err)
	}
	return nil
}
