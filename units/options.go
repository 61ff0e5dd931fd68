package units

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"devctl/api"
)

// containerOptions returns what podman must know for any container of a service. It uses the files of the given unit. number is 0
// for the unit's own container.
func containerOptions(s api.Service, unit string, number uint16) []string {
	out := options{"--security-opt=label=disable"}
	out.add("--env-file", Config(unit, EnvironmentFile))
	out.addFileSystems(s, unit)

	for _, server := range s.DNS {
		out.add("--dns", server.String())
	}
	if s.Egress != nil {
		out.add("--mac-address", hardwareAddress(s, unit, number))
	}
	for key, value := range s.Labels {
		out.add("--label", key+"="+value)
	}

	out.addProgram(s)
	out = append(out, processOptions(s.Process, unit)...)

	slices.Sort(out)
	return append(out, networkOptions(s.Network)...) // their order matters
}

// unitOptions returns the last options for the container of a service's unit, quoted for systemd.
func unitOptions(s api.Service, unit string) []string {
	return slices.Concat(
		[]string{"--stop-timeout=" + strconv.Itoa(s.StopGrace)},
		quotedAll(containerOptions(s, unit, 0)),
		[]string{noHealthCheck},
		streamOptions(s.Process),
	)
}

// options are those of `podman run`.
type options []string

// add repeats an option for each value.
func (o *options) add(option string, values ...string) {
	for _, value := range values {
		*o = append(*o, option+"="+value)
	}
}

func (o *options) addFileSystems(s api.Service, unit string) {
	o.add("--volume", Config(ServicesProxyName, HostsFile)+":/etc/hosts:ro")
	o.add("--volume", mounts(s)...)
	for i, f := range s.Files {
		o.add("--volume", Config(unit, InstanceFile(i))+":"+f.Path+":ro")
	}
	o.add("--tmpfs", s.Tmpfs...)
	if s.ReadOnly {
		*o = append(*o, "--read-only", "--read-only-tmpfs=false")
	}

	ownShm := slices.ContainsFunc(s.Tmpfs, func(t string) bool { return strings.HasPrefix(t, "/dev/shm") })
	switch {
	case s.ReadOnly && !ownShm: // podman 5 would make its own read-only
		o.add("--tmpfs", fmt.Sprint("/dev/shm:mode=1777,size=", cmp.Or(s.ShmSize, 64<<20)))
	case s.ShmSize > 0:
		o.add("--shm-size", strconv.FormatInt(s.ShmSize, 10)+"b")
	}
}

// addProgram adds how the program starts and stops, and its rights.
func (o *options) addProgram(s api.Service) {
	if s.Entrypoint != nil {
		o.add("--entrypoint", list(s.Entrypoint))
	}
	if s.Init {
		*o = append(*o, "--init")
	}
	optional := map[string]string{"--user": s.User, "--workdir": s.WorkingDir, "--stop-signal": s.StopSignal}
	for option, value := range optional {
		if value != "" {
			o.add(option, value)
		}
	}

	o.add("--ulimit", ulimits(s.Ulimits)...)
	o.add("--cap-add", s.CapAdd...)
	o.add("--cap-drop", s.CapDrop...)
}

// noHealthCheck keeps podman from running the HEALTHCHECK of an image. devctld runs all checks.
const noHealthCheck = "--no-healthcheck"

// list returns a list of words as podman expects it in one option.
func list(words []string) string {
	text, _ := json.Marshal(words) // strings cannot fail
	return string(text)
}

// ulimits returns the limits of a container. podman's default for processes is higher than some hosts allow, and it cannot take
// only this limit from the host.
func ulimits(own []string) []string {
	switch {
	case len(own) == 0:
		return []string{"host"}
	case slices.ContainsFunc(own, func(limit string) bool { return strings.HasPrefix(limit, "nproc=") }):
		return own
	}
	return append(slices.Clip(own), "nproc=16384:16384")
}
