package host

import (
	"io/fs"
	"os"
	"path"
	"strings"

	"devctl/internal/base/lists"
	"devctl/internal/clouds/localcloud"
)

const profilesDir = "etc/apparmor.d"

// clashingProfiles are the files of AppArmor profiles for programs that are common in containers. Nodes are unconfined, so the
// kernel applies these profiles to the programs of services, which then cannot read their configuration.
var clashingProfiles = []string{"usr.sbin.mysqld", "usr.sbin.mariadbd", "mosquitto", "usr.sbin.mosquitto"}

func checkAppArmor(k localcloud.Kernel) Finding {
	if !k.Own {
		return OK("Docker's machine has its own profiles")
	}
	return judgeProfiles(os.DirFS("/"))
}

// judgeProfiles reads the files of the profiles, because only root can list those that are loaded.
func judgeProfiles(root fs.FS) Finding {
	enabled, _ := fs.ReadFile(root, "sys/module/apparmor/parameters/enabled") // other kernels lack it
	if !strings.HasPrefix(string(enabled), "Y") {
		return OK("not in use")
	}
	active := lists.Filter(clashingProfiles, func(name string) bool {
		text, _ := fs.ReadFile(root, path.Join(profilesDir, name)) // most machines have none
		_, err := fs.Stat(root, path.Join(profilesDir, "disable", name))
		return err != nil && enforces(string(text))
	})
	if len(active) == 0 {
		return OK("no profile of this machine is known to confine services")
	}
	files := strings.Join(lists.Map(active, func(name string) string { return path.Join("/", profilesDir, name) }), " ")
	return Warn("the profiles "+strings.Join(active, ", ")+" of this machine also confine these programs in your services",
		"if you run one of them: sudo ln -s "+files+" /etc/apparmor.d/disable/ && sudo apparmor_parser -R "+files)
}

// enforces reports whether a file has a profile that denies anything. Some packages install one with only comments.
func enforces(profile string) bool {
	for line := range strings.Lines(profile) {
		line = strings.TrimSpace(line)
		if !strings.HasPrefix(line, "#") && strings.HasSuffix(line, "{") {
			return !strings.Contains(line, "complain")
		}
	}
	return false
}
