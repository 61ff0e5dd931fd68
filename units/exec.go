package units

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"devctl/api"
)

// receive unpacks on the node first, so that the container gets nothing of an incomplete archive. An operator writes
// the archive. podman would follow a link at its top to the node's files, and would copy devices.
const receive = `dir=$(mktemp -d -p /var/tmp); trap 'rm -rf "$dir"' EXIT; trap exit HUP PIPE TERM
tar -x --no-same-owner -C "$dir" files complete
find "$dir" -maxdepth 2 -type l -delete
find "$dir" \( -type b -o -type c \) -delete
podman cp "$dir/files/$0" "$1"`

// Exec returns what a node runs as root for a request. Except with api.ExecOnNode, that only reaches the container of
// the request's unit, which the caller has checked. s is the unit's service.
func Exec(r api.ExecRequest, s api.Service) ([]string, error) {
	container := strings.TrimSuffix(r.Unit, ".service")
	place := container + ":/" + strings.TrimPrefix(r.Path, "/")
	if len(r.Argv) == 0 && slices.Contains([]api.ExecAction{api.ExecOnNode, api.ExecEnter, api.ExecRun}, r.Action) {
		return nil, errors.New("the command is missing")
	}

	switch r.Action {
	case api.ExecOnNode:
		return r.Argv, nil
	case api.ExecEnter:
		argv := []string{"podman", "exec", "--interactive"}
		if r.User != "" {
			argv = append(argv, "--user="+r.User)
		}
		if r.Terminal {
			argv = append(argv, "--tty")
		}
		return slices.Concat(argv, []string{container}, r.Argv), nil
	case api.ExecRun:
		if r.Number == 0 {
			return nil, errors.New("the container's number is missing")
		}
		argv := Once(s, r.Unit, r.Number, r.Terminal, r.Argv)
		if IsRun(r.Unit) {
			argv = Held(r.Unit, argv)
		}
		return afterPauses(s, argv), nil
	case api.ExecCancel:
		return CancelOnce(r.Unit, r.Number), nil
	case api.ExecUpload:
		name := strings.TrimSuffix(r.Name, "/.")
		if name == "" || name == "." || name == ".." || strings.Contains(name, "/") {
			return nil, fmt.Errorf("%.80q is not the name of a file", r.Name)
		}
		return []string{"/bin/sh", "-ec", receive, r.Name, place}, nil
	case api.ExecDownload:
		return []string{"podman", "cp", place, "-"}, nil
	}
	return nil, fmt.Errorf("unknown action %.80q", r.Action)
}
