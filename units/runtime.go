package units

// RuntimeFile is the program that podman runs in place of crun, on servers.
const RuntimeFile = "/etc/devctl/crun"

// Runtime is the content of RuntimeFile.
//
// Debian 13 and Ubuntu give crun an AppArmor profile that only names it. With no-new-privileges, a container cannot leave
// that profile, and gets podman's on top. podman's profile then denies signals between the container's own processes.
const Runtime = `#!/bin/sh
# Starts crun without a profile of AppArmor, so that containers only have podman's. Installed by devctl.
{ echo 'exec unconfined' >/proc/self/attr/apparmor/exec; } 2>/dev/null
exec /usr/bin/crun "$@"
`

// NoNewPrivileges is the option of podman that makes a container depend on Runtime.
const NoNewPrivileges = "--security-opt=no-new-privileges"

// Confinement returns podman's options that limit what devctl's own containers may do.
func Confinement() []string {
	return []string{
		// Use the limits of the unit. podman's own default needs CAP_SYS_RESOURCE if the host's limit is lower.
		"--ulimit=host",
		"--read-only",
		NoNewPrivileges,
		// With SELinux, a mount would need new labels after each change of a file in it.
		"--security-opt=label=disable",
		"--cap-drop=all",
	}
}
