package docker

import (
	"archive/tar"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"

	"github.com/docker/docker/api/types/container"
)

// HashFolder returns a hash of the names and contents of the files in a folder of an image, or "" if there are none.
func (e *Engine) HashFolder(ctx context.Context, stack, ref, folder string) (sum string, err error) {
	action := fmt.Sprintf("read %s in image %q", folder, ref)
	limited, cancel := context.WithTimeout(ctx, TransferTimeout)
	defer cancel()
	created, err := e.API.ContainerCreate(limited, &container.Config{
		Image: ref, Entrypoint: []string{"/bin/false"}, // it never starts
		Labels: map[string]string{LabelStack: stack, LabelNode: "reader"},
	}, &container.HostConfig{NetworkMode: "none"}, nil, e.platform(limited, "1.41"), "")
	if err != nil {
		return "", e.Explain(ctx, action, err)
	}
	defer func() { err = errors.Join(err, e.RemoveContainer(context.WithoutCancel(ctx), created.ID)) }()
	archive, _, err := e.API.CopyFromContainer(limited, created.ID, folder+"/.")
	if err != nil {
		return "", e.Explain(ctx, action, IgnoreNotFound(err))
	}
	defer archive.Close()
	sum, err = hashFiles(tar.NewReader(archive))
	return sum, e.Explain(ctx, action, err)
}

func hashFiles(files *tar.Reader) (string, error) {
	sum, empty := sha256.New(), true
	for {
		header, err := files.Next()
		switch {
		case errors.Is(err, io.EOF) && empty:
			return "", nil
		case errors.Is(err, io.EOF):
			return hex.EncodeToString(sum.Sum(nil)), nil
		case err != nil:
			return "", err
		case header.Size == 0 && header.Linkname == "": // a folder, or a file such as .keep
			continue
		}
		empty = false
		fmt.Fprintf(sum, "%q %q %d\n", header.Name, header.Linkname, header.Size)
		if _, err := io.Copy(sum, files); err != nil {
			return "", err
		}
	}
}
