package readiness

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"maps"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"time"

	"devctl/api"
	"devctl/internal/agent/usage"
	"devctl/internal/base/lists"
	"devctl/internal/base/liveness"
	"devctl/internal/base/sockets"
	"devctl/units"
)

// Machine is the real Node.
type Machine struct {
	Crashes
	Address string
}

const (
	dialTimeout = 500 * time.Millisecond
	acceptTime  = 20 * time.Millisecond // a slower program is ready at the next look
)

// Connects implements Node. It sends nothing, and gives the program a moment to accept the connection.
func (m Machine) Connects(port int) bool {
	conn, err := net.DialTimeout("tcp", net.JoinHostPort(m.Address, strconv.Itoa(port)), dialTimeout)
	if err != nil {
		return false
	}
	defer conn.Close()
	// An error only shortens the wait.
	_ = conn.(*net.TCPConn).CloseWrite()
	_ = conn.SetReadDeadline(time.Now().Add(acceptTime))
	_, _ = conn.Read(make([]byte, 1))
	return true
}

// processesIn returns the directories in /proc of the processes in a unit's container.
func processesIn(unit string) (dirs []string) {
	ours, err := os.Stat("/proc/self/net/tcp")
	if err != nil {
		return nil
	}
	for _, id := range usage.Processes(os.DirFS("/"), unit) {
		theirs, err := os.Stat("/proc/" + id + "/net/tcp")
		if err == nil && !os.SameFile(ours, theirs) { // podman's own processes are in the node's network
			dirs = append(dirs, "/proc/"+id)
		}
	}
	return dirs
}

// Listeners implements Containers.
func (Machine) Listeners(unit string) (all []Listener, known bool) {
	if dirs := processesIn(unit); len(dirs) > 0 {
		return listenersOf(dirs[0])
	}
	return nil, false
}

// maxProgramName is where the kernel cuts the name of a process.
const maxProgramName = 15

// nameAndID finds the name of a process in its status, and its ID in the container.
var nameAndID = regexp.MustCompile(`(?ms)\AName:\t([^\n]*)$.*^NSpid:[^\n]*\t(\d+)$`)

// Programs implements Containers.
func (Machine) Programs(unit string) []string { return programsOf(processesIn(unit)) }

func programsOf(dirs []string) []string {
	byID := map[int]string{}
	for _, dir := range dirs {
		status, _ := os.ReadFile(dir + "/status") // the process may have ended
		if found := nameAndID.FindStringSubmatch(string(status)); found != nil {
			id, _ := strconv.Atoi(found[2]) // it only has digits
			byID[id] = found[1]
		}
	}
	return lists.Map(slices.Sorted(maps.Keys(byID)), func(id int) string { return byID[id] })
}

// HasFiles implements Node. A volume that cannot be read counts as filled.
func (Machine) HasFiles(volume string) (found bool) {
	_ = filepath.WalkDir(units.VolumeFolder(volume), func(_ string, entry fs.DirEntry, err error) error {
		if errors.Is(err, fs.ErrNotExist) || err == nil && entry.IsDir() {
			return nil
		}
		found = true
		return fs.SkipAll
	})
	return found
}

// listenersOf returns the listeners in the network of the process with this folder.
func listenersOf(process string) (all []Listener, known bool) {
	table, err := sockets.Of(process)
	if err != nil {
		return nil, false
	}
	serves := map[uint16]bool{}
	for _, s := range table {
		if s.State != sockets.Listening && s.Owned {
			serves[s.Local.Port()] = true
		}
	}
	for _, s := range table {
		if s.State == sockets.Listening {
			all = append(all, Listener{AddrPort: s.Local, Stalled: s.Queued && !serves[s.Local.Port()]})
		}
	}
	return all, true
}

// Status implements Node.
func (m Machine) Status(ctx context.Context, node string, port int, page api.Site) int {
	url := "http://" + net.JoinHostPort(cmp.Or(node, m.Address), strconv.Itoa(port)) + cmp.Or(page.Path, "/")
	err := liveness.Page{URL: url, Host: page.Host}.Fetch(ctx)
	if err == nil {
		return http.StatusOK
	}
	answer, _ := errors.AsType[liveness.StatusError](err)
	return answer.Code
}
