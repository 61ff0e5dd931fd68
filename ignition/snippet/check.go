package snippet

import (
	"fmt"
	"net/url"
	slashpath "path"
	"reflect"
	"regexp"
	"slices"
	"strings"

	base "github.com/coreos/butane/base/v0_7"
	fcos "github.com/coreos/butane/config/fcos/v1_7"
	"github.com/coreos/ignition/v2/config/util"
	"github.com/coreos/ignition/v2/config/v3_3/types"
	"github.com/coreos/vcontext/path"
	"github.com/coreos/vcontext/report"
	"github.com/coreos/vcontext/tree"

	"devctl/api"
	"devctl/ignition"
	"devctl/internal/kinds"
	"devctl/units"
)

// checker collects the problems of one snippet.
type checker struct {
	dir    string // has the local files
	coreOS bool   // the machines boot Fedora CoreOS
	// inContainer is set if Ignition runs in a container, before systemd.
	inContainer bool
	found       report.Report
}

// top is the place of the whole snippet.
var top = path.New("yaml")

func (c *checker) refuse(at path.ContextPath, format string, args ...any) {
	c.found.AddOnError(at, fmt.Errorf(format, args...))
}

// needsCoreOS refuses a key that neither a server nor a local node can apply, if it is given.
func (c *checker) needsCoreOS(given bool, at path.ContextPath, key, instead string) {
	if given && !c.coreOS {
		c.refuse(at.Append(tree.Key(key)), "only works on the providers with Fedora CoreOS: %s", instead)
	}
}

// versions are the stable versions of Butane's variant fcos.
var versions = []string{"1.0.0", "1.1.0", "1.2.0", "1.3.0", "1.4.0", "1.5.0", "1.6.0", "1.7.0"}

// checkVersion reports whether Butane can translate the snippet.
func (c *checker) checkVersion(source fcos.Config) bool {
	if source.Variant != "fcos" {
		c.refuse(top.Append("variant"), "is %q, must be fcos", source.Variant)
		return false
	}
	if !slices.Contains(versions, source.Version) {
		c.refuse(top.Append("version"), "is %q, must be one of %s", source.Version, strings.Join(versions, ", "))
		return false
	}
	return true
}

// checkSource checks the snippet as its author has written it.
func (c *checker) checkSource(source fcos.Config) {
	c.checkSections(source)

	for i, file := range source.Storage.Files {
		c.checkFile(top.Append("storage", "files", i), file)
	}
	for i, dir := range source.Storage.Directories {
		at := top.Append("storage", "directories", i)
		c.checkPath(at.Append("path"), dir.Path, util.IsTrue(dir.Overwrite))
		c.needsCoreOS(util.IsTrue(dir.Overwrite), at, "overwrite", "it would delete the directory's files")
	}
	for i, link := range source.Storage.Links {
		at := top.Append("storage", "links", i)
		c.checkPath(at.Append("path"), link.Path, true)
		c.needsCoreOS(util.IsTrue(link.Hard), at, "hard", "use a symbolic link")
		c.needsCoreOS(util.IsFalse(link.Overwrite), at, "overwrite", "leave it out")
	}

	for i, unit := range source.Systemd.Units {
		c.checkUnit(top.Append("systemd", "units", i), unit)
	}
}

// checkSections refuses the sections that describe more than files and units.
func (c *checker) checkSections(source fcos.Config) {
	const disks = "devctl sets up the disks of nodes"
	storage := top.Append("storage")
	for _, section := range []struct {
		in          path.ContextPath
		key, reason string
		value       any
	}{
		{top, "ignition", "list each snippet in devctl:butane", source.Ignition},
		{top, "boot_device", disks, source.BootDevice},
		{top, "grub", "devctl sets up the boot of nodes", source.Grub},
		{storage, "disks", disks, source.Storage.Disks},
		{storage, "raid", disks, source.Storage.Raid},
		{storage, "luks", disks, source.Storage.Luks},
		{storage, "filesystems", disks, source.Storage.Filesystems},
	} {
		if isGiven(section.value) {
			c.refuse(section.in.Append(tree.Key(section.key)), "must be left out: %s", section.reason)
		}
	}

	c.needsCoreOS(isGiven(source.KernelArguments), top, "kernel_arguments", "devctl does not boot other machines")
	c.needsCoreOS(isGiven(source.Passwd), top, "passwd", "give the unit DynamicUser=yes")
	for i, user := range source.Passwd.Users {
		if user.Name == "core" {
			c.refuse(top.Append("passwd", "users", i, "name"), "is devctl's user: add its keys to devctl:sshKeys")
		}
	}
}

func isGiven(value any) bool { return !reflect.ValueOf(value).IsZero() }

func (c *checker) checkFile(at path.ContextPath, file base.File) {
	c.checkPath(at.Append("path"), file.Path, true)
	c.needsCoreOS(util.IsFalse(file.Overwrite), at, "overwrite", "leave it out")
	c.needsCoreOS(len(file.Append) > 0, at, "append", "write the whole file, or a file in a .d directory")

	c.checkDownload(at.Append("contents"), file.Contents)
	for i, part := range file.Append {
		c.checkDownload(at.Append("append", i), part)
	}
}

var hashPattern = regexp.MustCompile(`^\w+-[0-9a-fA-F]+$`) // Butane checks the function and the length

// checkDownload only allows downloads that give each node the same file, and need no credentials.
func (c *checker) checkDownload(at path.ContextPath, resource base.Resource) {
	if len(resource.HTTPHeaders) > 0 {
		c.refuse(at.Append(tree.Key("http_headers")), "must be left out: snippets are not secret")
	}
	if resource.Source == nil {
		return
	}

	source, err := url.Parse(*resource.Source)
	switch {
	case err != nil, source.Scheme == "data": // Butane checks these
	case source.Scheme != "https" && source.Scheme != "http":
		c.refuse(at.Append("source"), "must start with https:// or http://")
	case source.User != nil:
		c.refuse(at.Append("source"), "must not have a login: snippets are not secret")
	case resource.Verification.Hash == nil:
		c.refuse(at.Append("source"), "needs verification.hash, so that every node gets the same file: "+
			"write sha256- and the output of sha256sum")
	case !hashPattern.MatchString(*resource.Verification.Hash):
		c.refuse(at.Append("verification", "hash"), "must be sha256- or sha512-, and hexadecimal digits")
	}
}

// writable are the directories that keep their files on all machines. Fedora CoreOS mounts the rest of /usr read-only.
var writable = []string{"/etc", "/home", "/mnt", "/opt", "/root", "/srv", "/usr/local", "/var"}

// holdingOwnFiles are the deepest directories in which devctl has files among others.
var holdingOwnFiles = []string{
	slashpath.Dir(api.Daemon), slashpath.Dir(units.SystemSliceFile), units.HooksDir, "/var/lib", "/var/usrlocal/bin",
	"/etc/apt/apt.conf.d", "/etc/containers/containers.conf.d", "/etc/needrestart/conf.d", "/etc/sysctl.d",
	"/etc/systemd/journald.conf.d", "/etc/systemd/resolved.conf.d", "/etc/systemd/system-preset", "/etc/zincati/config.d",
}

// checkPath checks the path of a file, directory or link. replaces is set if a directory there would be deleted.
func (c *checker) checkPath(at path.ContextPath, name string, replaces bool) {
	isBelow := func(dir string) bool { return strings.HasPrefix(name, dir+"/") }
	isAbove := func(dir string) bool { return strings.HasPrefix(dir+"/", name+"/") }
	switch {
	case !slashpath.IsAbs(name), name != slashpath.Clean(name): // Butane refuses it
	case !slices.ContainsFunc(writable, isBelow):
		c.refuse(at, "is %q, must be below one of %s", name, strings.Join(writable, ", "))
	case isReserved(name):
		c.refuse(at, "is %q, which is reserved for devctl: choose another path", name)
	case replaces && slices.ContainsFunc(holdingOwnFiles, isAbove):
		c.refuse(at, "is %q, a directory with files of devctl: choose a path inside it", name)
	case replaces && isBelow(units.Dir) && !c.coreOS:
		c.refuse(at, "is %q, must be written under systemd.units, so that devctl can start and stop its unit", name)
	}
}

func isReserved(file string) bool {
	return units.IsOwnPath(file) || slices.ContainsFunc(units.NamedBy(file), kinds.HasUnitName)
}

var (
	unitName   = regexp.MustCompile(`^[A-Za-z0-9_][A-Za-z0-9:_.@\\-]*$`)
	dropInName = regexp.MustCompile(`^[A-Za-z0-9_][A-Za-z0-9_.@-]*$`)
)

func (c *checker) checkUnit(at path.ContextPath, unit base.Unit) {
	isMasked := c.coreOS && slices.Contains(units.MaskedOnCoreOS, unit.Name)
	switch {
	case !unitName.MatchString(unit.Name):
		c.refuse(at.Append("name"), "is %q, must be the name of a unit, for example agent.service", unit.Name)
	case isReserved(slashpath.Join(units.Dir, unit.Name)), isMasked:
		c.refuse(at.Append("name"), "is %q, which is reserved for devctl: choose another name", unit.Name)
	case units.IsTemplate(unit.Name) && unit.Enabled != nil:
		c.refuse(at.Append("enabled"), "must be left out for a template: enable its instances")
	case util.IsTrue(unit.Mask) && util.IsTrue(unit.Enabled):
		c.refuse(at.Append("enabled"), "must be left out for a masked unit")
	}
	c.needsCoreOS(util.IsFalse(unit.Mask), at, "mask", "leave it out")

	for i, dropIn := range unit.Dropins {
		if !dropInName.MatchString(dropIn.Name) || units.IsOwnPath(dropIn.Name) {
			c.refuse(at.Append("dropins", i, "name"), "is %q, must be a file name without devctl in it", dropIn.Name)
		}
	}
}

// checkTranslated checks what depends on the files of trees. Butane puts these after the entries of the snippet.
func (c *checker) checkTranslated(storage types.Storage, source fcos.Config) {
	trees := top.Append("storage", tree.Key("trees")).Copy()
	for _, file := range storage.Files[len(source.Storage.Files):] {
		c.checkPath(trees, file.Path, true)
	}
	for _, dir := range storage.Directories[len(source.Storage.Directories):] {
		c.checkPath(trees, dir.Path, false)
	}
	for _, link := range storage.Links[len(source.Storage.Links):] {
		c.checkPath(trees, link.Path, true)
	}

	for i, file := range storage.Files {
		if file.Contents.Source == nil && len(file.Append) == 0 && !c.coreOS {
			c.refuse(top.Append("storage", "files", i), `has no contents: for an empty file, add contents: {inline: ""}`)
		}
		if err := ignition.CheckInline(file); err != nil {
			c.refuse(top.Append("storage", "files", i), "would stop the boot: %v", err)
		}
	}
}
