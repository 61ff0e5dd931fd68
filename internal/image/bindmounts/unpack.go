package bindmounts

import (
	"archive/tar"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
)

// unpack fills an empty folder from an archive of Pack. Operators can send any image, so it writes nothing outside the folder, and
// refuses a part that is a link: podman would mount its target from the node.
func unpack(r io.Reader, folder string) error {
	root, err := os.OpenRoot(folder)
	if err != nil {
		return err
	}
	defer root.Close()
	for in := tar.NewReader(r); ; {
		h, err := in.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err == nil {
			err = create(root, h.Name, h.FileInfo().Mode(), h.Linkname, in)
		}
		if err != nil {
			return err
		}
	}
	parts, err := os.ReadDir(folder)
	for _, part := range parts {
		if part.Type() == fs.ModeSymlink {
			return fmt.Errorf("part %s is a link", part.Name())
		}
	}
	return err
}

// create creates a folder, a link to target, or a file with the content.
func create(root *os.Root, name string, mode fs.FileMode, target string, content io.Reader) error {
	switch mode.Type() {
	case fs.ModeDir:
		return cmp.Or(root.Mkdir(name, 0o700), root.Chmod(name, usualMode(mode)))
	case fs.ModeSymlink:
		return root.Symlink(target, name)
	}
	file, err := root.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(file, content)
	return cmp.Or(err, file.Chmod(usualMode(mode)), file.Close())
}
