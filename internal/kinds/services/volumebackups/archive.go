package volumebackups

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http/httputil"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"devctl/api"
	"devctl/internal/base/backoff"
	"devctl/internal/base/child"
	"devctl/internal/kinds/backups/nodejob"
)

// TarOptions are for packing and unpacking a volume. podman's own commands would fill the holes of sparse files.
// The labels of SELinux belong to a machine, so they do not travel.
var TarOptions = []string{
	"--file=-", "--numeric-owner", "--xattrs", "--xattrs-include=user.*", "--xattrs-include=security.capability",
}

func runTar(ctx context.Context, folder string, in io.Reader, out io.Writer, args ...string) error {
	cmd := exec.CommandContext(ctx, "tar", slices.Concat(TarOptions, []string{"--directory=" + folder}, args)...)
	cmd.Stdin = in
	cmd.Stdout = out
	err := child.Finish(cmd)
	return cmp.Or(context.Cause(ctx), err)
}

// Export does a job with that step, and writes the volume's tar archive.
func (send Sender) Export(ctx context.Context, job Job, archive io.Writer) error {
	_, rest, err := send.open(ctx, job, nil)
	if err != nil {
		return err
	}
	defer rest.Close()

	in := bufio.NewReader(rest)
	if _, err = io.Copy(archive, httputil.NewChunkedReader(in)); err == nil {
		_, _, err = readResult(in)
	}
	if err != nil {
		return fmt.Errorf("on %s: %w", job.Node, err)
	}
	return nil
}

// SendArchive writes the data of an Export's answer: chunks with what pack writes, and then a second result. So the
// node needs no room for the archive, and can still say why it is not usable.
func SendArchive(w io.Writer, pack func(io.Writer) error) error {
	var out result
	chunks := httputil.NewChunkedWriter(w)
	if err := pack(chunks); err != nil {
		out.Error = err.Error()
	}
	return errors.Join(chunks.Close(), json.NewEncoder(w).Encode(out))
}

// export packs a volume while its users are paused.
func (n *node) export(ctx context.Context, job Job, w io.Writer) error {
	name := job.Volumes[0].Name
	return n.pauseFor(ctx, job, func() error {
		begun := time.Now()
		if err := backoff.Sleep(ctx, clockTick); err != nil {
			return err
		}

		if err := runTar(ctx, filepath.Join(n.dir, name, top), nil, w, "--create", "--format=posix", "--sparse", "."); err != nil {
			return err
		}
		return n.checkUnchanged(name, begun)
	})
}

// receiveArchive does Unpack or Import.
func (n *node) receiveArchive(ctx context.Context, job Job, archive io.Reader) error {
	v := job.Volumes[0]
	now := filepath.Join(n.dir, v.Name, top)
	if job.Step == Import {
		if err := n.checkVacant(job); err != nil {
			return err
		}
	}

	if err := empty(n.work(v.Name, restoring)); err != nil {
		return fmt.Errorf("delete the files of an earlier restore: %w", err)
	}
	work, err := os.MkdirTemp(n.work(v.Name, restoring), "work-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	if err := n.unpackArchive(ctx, filepath.Join(work, top), archive); err != nil {
		return fmt.Errorf("unpack the archive: %w", err)
	}

	if job.Step == Unpack {
		if err := checkArchive(v.Name, filepath.Join(work, top)); err != nil {
			return err
		}
		return os.Rename(work, n.staged(v))
	}

	if err := os.MkdirAll(filepath.Dir(now), 0o700); err != nil {
		return err
	}
	if err := unix.Rename(filepath.Join(work, top), now); err != nil { // unlike os.Rename, it replaces an empty folder
		return fmt.Errorf("create volume %s: %w", v.Name, err)
	}
	return n.flush(ctx)
}

func (n *node) unpackArchive(ctx context.Context, folder string, archive io.Reader) error {
	ctx, stop := nodejob.Disk(n.dir).WhileRoom(ctx)
	defer stop()
	if err := os.Mkdir(folder, 0o700); err != nil {
		return err
	}
	if err := runTar(ctx, folder, archive, nil, "--extract", "--same-permissions"); err != nil {
		return err
	}
	return n.flush(ctx)
}

// checkArchive fails if services could not use the unpacked files.
func checkArchive(volume, folder string) error {
	switch filled, err := HasFiles(folder); {
	case err != nil:
		return err
	case !filled:
		return errors.New("the archive has no files")
	case !usable(volume, folder):
		return errors.New("the archive must have a file named " + api.VolumeFile)
	}
	return nil
}
