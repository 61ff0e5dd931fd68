package compose

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/schema"
	"github.com/compose-spec/compose-go/v2/tree"
)

// obeyedKeys are the keys of a service that devctl obeys. A key with a star stands for everything in it.
var obeyedKeys = []string{
	"build.args.*", "build.context", "build.dockerfile", "build.dockerfile_inline", "build.target",
	"cap_add", "cap_drop", "command",
	"configs.[].gid", "configs.[].mode", "configs.[].source", "configs.[].target", "configs.[].uid", "container_name", "cpus",
	"depends_on.*.condition", "depends_on.*.required",
	"deploy.mode", "deploy.replicas", "deploy.resources.limits.cpus", "deploy.resources.limits.memory",
	"deploy.update_config.monitor", "deploy.update_config.order",
	"dns", "entrypoint", "env_file.[].format", "env_file.[].path", "env_file.[].required", "environment.*", "expose",
	"extends.file", "extends.service",
	"healthcheck.disable", "healthcheck.interval", "healthcheck.retries", "healthcheck.start_period", "healthcheck.test", "healthcheck.timeout",
	"image", "init", "label_file", "labels.*", "mem_limit", "networks.*.aliases",
	"ports.[].app_protocol", "ports.[].host_ip", "ports.[].mode", "ports.[].name", "ports.[].protocol", "ports.[].published", "ports.[].target",
	"profiles", "read_only", "restart", "scale",
	"secrets.[].gid", "secrets.[].mode", "secrets.[].source", "secrets.[].target", "secrets.[].uid", "shm_size", "stop_grace_period", "stop_signal", "tmpfs",
	"ulimits.*.hard", "ulimits.*.soft", "user",
	"volumes.[].read_only", "volumes.[].source", "volumes.[].target", "volumes.[].type", "volumes.[].volume", "working_dir",
}

// usual are the values of other keys that say what devctl does anyway.
var usual = map[tree.Path][]string{
	"services.*.build.no_cache": {"false"}, "services.*.build.pull": {"false"}, "services.*.depends_on.*.restart": {"false"},
	"services.*.deploy.update_config.failure_action": {"rollback"}, "services.*.deploy.update_config.parallelism": {"1"},
	"services.*.privileged": {"false"}, "services.*.pull_policy": {"missing", "if_not_present"},
	"services.*.stdin_open": {"false"}, "services.*.tty": {"false"}, "services.*.volumes.[].bind.selinux": {"z", "Z"},
	"networks.*.driver": {"bridge"}, "networks.*.external": {"false"}, "networks.*.internal": {"false"},
	"volumes.*.driver": {"local"}, "volumes.*.external": {"false"},
}

// changesNothing reports whether a key that devctl does not obey is empty, or has a usual value.
func changesNothing(path tree.Path, value any) bool {
	text := fmt.Sprint(value)
	for pattern, values := range usual {
		if path.Matches(pattern) && slices.Contains(values, text) {
			return true
		}
	}
	return text == "[]" || text == "map[]"
}

// obeyed returns the paths of all keys that devctl obeys.
func obeyed() []tree.Path {
	paths := []tree.Path{
		"name", "include", "services",
		"configs.*.content", "configs.*.environment", "configs.*.file", "configs.*.name",
		"secrets.*.environment", "secrets.*.external", "secrets.*.file", "secrets.*.name", "volumes.*",
		"networks.*.name",
		"services.*.volumes.[].bind.create_host_path", // the value of type is refused, with a better message
	}
	for _, key := range obeyedKeys {
		paths = append(paths, tree.Path("services.*."+key))
	}
	return paths
}

// remedies say what to write instead of a key that devctl refuses.
var remedies = map[string]string{
	"deploy":      "remove it: devctl decides this itself",
	"hostname":    "remove it: other services find an instance by the service's name",
	"internal":    "write x-devctl: {egress: []} for services that must not reach the internet",
	"links":       "remove it: every service finds all others by their names",
	"logging":     "remove it: `devctl logs` shows the output of all instances",
	"networks":    "remove it: all services of a stack share one network, which devctl makes",
	"privileged":  "name the capabilities that the service needs, as cap_add",
	"pull_policy": "remove it: the nodes get the image from this machine",
}

// instead completes the message about a key that devctl does not obey, for example services.web.volumes.
func instead(path string) string {
	keys := strings.Split(path, ".")
	name := keys[0]
	if name == "services" && len(keys) > 2 {
		name = keys[2]
	}
	if last := keys[len(keys)-1]; last == "internal" { // of a network
		name = last
	}
	return "is not supported: " + remedy(name)
}

// remedy returns what to write instead of a key.
func remedy(key string) string { return cmp.Or(remedies[key], "remove it") }

// Reference returns a table of all keys of a service, as Markdown.
func Reference() string {
	var b strings.Builder
	b.WriteString("| Key | |\n|---|---|\n")
	for _, path := range schema.AttributePaths() {
		key, found := strings.CutPrefix(string(path), "services.*.")
		if !found || strings.Contains(key, ".") {
			continue
		}
		var parts []string
		whole := false
		for _, k := range obeyedKeys {
			if rest, in := strings.CutPrefix(k, key+"."); in {
				parts = append(parts, "`"+strings.TrimSuffix(strings.ReplaceAll(strings.ReplaceAll(rest, "[].", ""), "*.", ""), ".*")+"`")
			}
			whole = whole || k == key
		}
		does := "refused; " + remedy(key)
		switch {
		case key == "restart":
			does = "obeyed; a service with `ports`, `expose` or a `healthcheck` always restarts"
		case whole, slices.Contains(parts, "`*`"):
			does = "obeyed"
		case len(parts) > 0:
			does = "obeyed: " + strings.Join(parts, ", ")
		}
		fmt.Fprintf(&b, "| `%s` | %s |\n", key, does)
	}
	return b.String()
}
