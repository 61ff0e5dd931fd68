package units

import (
	"fmt"
	"maps"
	"slices"

	"devctl/api"
)

// podmanTasks is how many threads podman itself may need in the unit of a container.
const podmanTasks = 64

// processOptions returns podman's options for any container of a service. It uses the files of the given unit.
func processOptions(p api.Process, unit string) (out []string) {
	if p.NoNewPrivileges {
		out = append(out, "--security-opt=no-new-privileges")
	}
	for _, profile := range p.Unconfined {
		out = append(out, "--security-opt="+profile+"=unconfined")
	}
	for _, group := range p.Groups {
		out = append(out, "--group-add="+group)
	}

	for _, name := range slices.Sorted(maps.Keys(p.Sysctls)) {
		out = append(out, "--sysctl="+name+"="+p.Sysctls[name])
	}
	for i, name := range slices.Sorted(maps.Keys(p.Texts)) {
		out = append(out, "--secret="+textSecret(unit, i)+",type=env,target="+name)
	}
	return out
}

// streamOptions returns podman's options for the container of a unit.
func streamOptions(p api.Process) (out []string) {
	if p.Terminal {
		out = append(out, "--tty")
	}
	if p.OpenStdin {
		out = append(out, "--interactive")
	}
	return out
}

// TextFiles returns a file for each variable with several lines. These become secrets of podman, because its environment files
// only have single lines. In podman's own environment, a variable could change what podman does.
func TextFiles(p api.Process, unit string) (out []api.File) {
	for i, name := range slices.Sorted(maps.Keys(p.Texts)) {
		out = append(out, api.File{Path: Config(unit, textFile(i)), Mode: 0o400, Content: p.Texts[name]})
	}
	return out
}

func textFile(i int) string { return fmt.Sprint("variable-", i+1) }

func textSecret(unit string, i int) string {
	return fmt.Sprintf("%.16s-%s", api.HashOf(unit), textFile(i))
}

// createTexts returns the start of a script that creates the missing secrets.
func createTexts(p api.Process, unit string) (script string) {
	for i := range len(p.Texts) {
		script += fmt.Sprintf("%[1]s secret inspect %[2]s >/dev/null 2>&1 || %[1]s secret create %[2]s %[3]s >/dev/null; ",
			Podman, textSecret(unit, i), Config(unit, textFile(i)))
	}
	return script
}

// textCommands lets the secrets exist while a unit runs. After a crash of the node, old ones are left.
func textCommands(s api.Service, unit string) []setting {
	if len(s.Process.Texts) == 0 {
		return nil
	}

	remove := Podman + " secret rm"
	for i := range len(s.Process.Texts) {
		remove += " " + textSecret(unit, i)
	}
	remove += " >/dev/null 2>&1; "
	if s.Singleton {
		remove = extendLimit + remove
	}

	return []setting{
		{"ExecStartPre", "/bin/sh -c '" + remove + createTexts(s.Process, unit) + "'"},
		{"ExecStopPost", "-/bin/sh -c '" + remove + "'"},
	}
}
