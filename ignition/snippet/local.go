package snippet

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	slashpath "path"
	"slices"

	fcos "github.com/coreos/butane/config/fcos/v1_7"
	"github.com/coreos/vcontext/path"

	"devctl/ignition"
)

// checkLocalFiles reports whether Butane may read the local files. It would follow a symbolic link to any file of this
// machine, and read one of any size. Previews show the content, also those of pull requests.
func (c *checker) checkLocalFiles(source fcos.Config) bool {
	root, err := os.OpenRoot(c.dir)
	if err != nil {
		c.refuse(top, "cannot read its local files: %v", err)
		return false
	}
	defer root.Close()

	safe := true
	for _, local := range localFiles(source) {
		if err := checkLocal(root.FS(), slashpath.Join(".", local.name)); err != nil {
			c.refuse(local.at, "is %q, %v", local.name, err)
			safe = false
		}
	}
	return safe
}

// checkLocal checks a local file or tree. Its error continues a sentence about the name.
func checkLocal(files fs.FS, name string) error {
	const inside = "must be in the directory of the snippet or below it"
	if !fs.ValidPath(name) {
		return errors.New(inside)
	}
	if name == "." {
		return errors.New("which would publish all files next to the snippet: use a subdirectory")
	}

	var size int64
	err := fs.WalkDir(files, name, func(_ string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := entry.Info()
		if err != nil {
			return err
		}
		if info.Mode().Type()&^(fs.ModeDir|fs.ModeSymlink) != 0 {
			return fmt.Errorf("%s is not a regular file", entry.Name())
		}
		size += info.Size()
		return nil
	})

	switch {
	case errors.Is(err, fs.ErrNotExist): // Butane reports it with its other findings
		return nil
	case err != nil:
		return fmt.Errorf("%s, as must the target of a link: %w", inside, err)
	case size > ignition.MaxSnippetsSize:
		return fmt.Errorf("which has %d KiB, and the limit is %d KiB: let nodes download it with contents.source",
			size>>10, ignition.MaxSnippetsSize>>10)
	}
	return nil
}

// localFile is the name of a file or tree that a snippet includes.
type localFile struct {
	at   path.ContextPath
	name string
}

// localFiles returns all that Butane would read.
func localFiles(source fcos.Config) (all []localFile) {
	add := func(name *string, steps ...any) {
		if name != nil {
			all = append(all, localFile{at: path.New("yaml", steps...), name: *name})
		}
	}

	for i, file := range source.Storage.Files {
		add(file.Contents.Local, "storage", "files", i, "contents", "local")
		for j, part := range file.Append {
			add(part.Local, "storage", "files", i, "append", j, "local")
		}
	}
	for i, tree := range source.Storage.Trees {
		add(&tree.Local, "storage", "trees", i, "local")
	}

	for i, unit := range source.Systemd.Units {
		add(unit.ContentsLocal, "systemd", "units", i, "contents_local")
		for j, dropIn := range unit.Dropins {
			add(dropIn.ContentsLocal, "systemd", "units", i, "dropins", j, "contents_local")
		}
	}

	for i, user := range source.Passwd.Users {
		for j, name := range user.SSHAuthorizedKeysLocal {
			add(&name, "passwd", "users", i, "ssh_authorized_keys_local", j)
		}
	}

	// These are refused, but Butane still runs to find more problems.
	config := source.Ignition.Config
	for _, resource := range slices.Concat(config.Merge, source.Ignition.Security.TLS.CertificateAuthorities) {
		add(resource.Local, "ignition")
	}
	add(config.Replace.Local, "ignition")
	for _, volume := range source.Storage.Luks {
		add(volume.KeyFile.Local, "storage", "luks")
	}
	return all
}
