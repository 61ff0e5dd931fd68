package ignition

import (
	"fmt"
	"slices"

	"devctl/api"
	"devctl/units"
)

// podmanDebian chooses among the alternatives of Debian's package. It continues the section [engine].
const podmanDebian = `runtime = "crun"
[engine.runtimes]
crun = ["` + units.RuntimeFile + `", "/usr/bin/crun"]
[network]
network_backend = "netavark"
`

// Ubuntu's needrestart restarts units after each update of a library that they use, on all servers at the same time.
const (
	needrestartFile = "/etc/needrestart/conf.d/devctl.conf"
	needrestartOff  = `# Updates of libraries must not restart the stack's services. Installed by devctl.
push @{$nrconf{blacklist}}, qr(^/usr/bin/(conmon|podman)$), qr(^` + api.Daemon + `$);
$nrconf{override_rc}{qr(^(` + api.InstancePrefix + `|devctl-))} = 0;
`
)

// addServer adds what an existing Debian server needs to a role's config. devctl uploads the daemon itself.
func addServer(out *config, c RoleConfig) error {
	i := slices.IndexFunc(c.Downloads, func(d Download) bool { return d.Path == api.Daemon })
	if i < 0 {
		return fmt.Errorf("%s is not in the downloads", api.Daemon)
	}
	out.Storage.Directories = slices.Concat(out.Storage.Directories, []directory{
		{api.SnapshotsDir, 0o700}, {api.VolumesDir, 0o755},
	})
	out.Storage.Files = append(out.Storage.Files,
		newFile(units.DaemonSumFile, 0o644, c.Downloads[i].Source.SHA256+"\n"),
		newFile(podmanFile, 0o644, podmanDefaults+podmanVolumes+podmanDebian),
		newFile(units.RuntimeFile, 0o755, units.Runtime),
		newFile(needrestartFile, 0o644, needrestartOff),
		newFile(units.RedirectionsFile, 0o644, units.Redirections),
		newFile(swapFile, 0o644, swapOff),
	)
	handover := units.Handover()
	out.Systemd.Units = append(out.Systemd.Units, unitFile{Name: handover.Name, Enabled: true, Contents: handover.Text})
	return nil
}
