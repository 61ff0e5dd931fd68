package haproxy

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"devctl/internal/base/lists"
)

// Follower gives a running proxy the Routing in its file. It compares both, so it also completes what an earlier call or
// an earlier agent has begun.
type Follower struct {
	Socket string // of the master process
	File   string // has the Routing

	mu      sync.Mutex
	settled string // the process and the routing that needed nothing more at the last call
}

// commandTimeout is how long a busy proxy may take to list or change its servers.
const commandTimeout = 5 * time.Second

// Follow returns when new clients only reach the instances in the file. Open connections continue. It fails if the proxy
// does not answer, or needs a reload for other changes.
func (f *Follower) Follow(ctx context.Context) error {
	f.mu.Lock()
	defer f.mu.Unlock()

	text, err := os.ReadFile(f.File)
	if err != nil {
		return fmt.Errorf("read the proxy's instances: %w", err)
	}
	info, err := askWithin(ctx, commandTimeout, f.Socket, "@1 show info;quit")
	if err != nil {
		return err
	}
	w := worker{sock: f.Socket, pid: restOfLine(info, "\nPid: ")}
	state := w.pid + restOfLine(info, "\nStart_time_sec: ") + string(text) // a new container repeats the IDs of processes
	if state == f.settled {
		return nil
	}
	f.settled = ""

	var want Routing
	if err := json.Unmarshal(text, &want); err != nil {
		return fmt.Errorf("read %s: %w", f.File, err)
	}
	if !strings.HasPrefix(loadedID(info), want.Config) { // WithoutTaken extends an ID
		return fmt.Errorf("give HAProxy its instances: %w", ErrOtherConfig)
	}

	removed, err := w.route(ctx, want)
	f.tellOldWorkers(ctx, want)
	if err == nil && w.deleteUnused(ctx, removed) {
		f.settled = state
	}
	return err
}

// tellOldWorkers gives them the maintenance mode, because their idle connections may bring one more request. For all else,
// they pass it on.
func (f *Follower) tellOldWorkers(ctx context.Context, want Routing) {
	file := path.Join(path.Dir(f.File), path.Base(maintenanceFile))
	entries, servesHosts := want.Maps[file]
	if !servesHosts {
		return
	}
	old, _ := oldWorkers(ctx, f.Socket)
	for _, w := range old {
		_ = w.setEntries(ctx, file, entries) // it may have ended, or lack the map
	}
}

// route adds before it removes, so no backend is empty in between. It returns the servers that get no more clients.
func (w worker) route(ctx context.Context, want Routing) (removed []string, err error) {
	have, err := w.instanceServers(ctx)
	if err != nil {
		return nil, err
	}
	if err := w.run(ctx, want.additions(have)); err != nil {
		return nil, err
	}
	if have, err = w.instanceServers(ctx); err != nil {
		return nil, err
	}
	if missing := want.additions(have); len(missing) > 0 {
		return nil, fmt.Errorf("HAProxy has refused the commands %q", missing[0])
	}

	for file, entries := range want.Maps {
		if err := w.setEntries(ctx, file, entries); err != nil {
			return nil, err
		}
	}

	removed = want.unwanted(have)
	for _, server := range lists.Filter(removed, func(server string) bool { return have[server] }) {
		if err := w.change(ctx, "set server "+server+" state maint"); err != nil {
			return nil, fmt.Errorf("remove the server %s: %w", server, err)
		}
	}
	return removed, nil
}

// instanceServers returns whether each Server gets clients, by BACKEND/NAME.
func (w worker) instanceServers(ctx context.Context) (map[string]bool, error) {
	text, err := askWithin(ctx, commandTimeout, w.sock, "@!"+w.pid+" show servers state;quit")
	if err != nil {
		return nil, err
	}
	rows, err := parseServers(text)
	if err != nil {
		return nil, fmt.Errorf("show servers of HAProxy: %w", err)
	}

	ready := map[string]bool{}
	for _, row := range rows {
		if name := row.text("srv_name"); instanceOf(name) != "" {
			ready[row.text("be_name")+"/"+name] = row.text("srv_admin_state") == "0"
		}
	}
	return ready, nil
}

// run sends lines of commands. The caller finds out from the servers whether they have worked.
func (w worker) run(ctx context.Context, lines []string) error {
	for _, line := range lines {
		if _, err := askWithin(ctx, commandTimeout, w.sock, "@!"+w.pid+";"+line+";quit"); err != nil {
			return err
		}
	}
	return nil
}

// additions returns a line of commands for each server that gets no clients yet. Checked servers are first, because the
// others would also lead to instances that still start.
func (r Routing) additions(have map[string]bool) []string {
	known := map[string]bool{}
	for server, ready := range have {
		if _, name, _ := strings.Cut(server, "/"); ready {
			known[instanceOf(name)] = true
		}
	}

	var checked, others []string
	for _, backend := range slices.Sorted(maps.Keys(r.Servers)) {
		for _, s := range r.Servers[backend] {
			ready, exists := have[backend+"/"+s.Name]
			switch {
			case ready:
			case s.Check == unchecked:
				others = append(others, s.addition(backend, exists, false))
			default: // a rare check may come too late to wait for it
				checked = append(checked, s.addition(backend, exists, s.Check == often && !known[instanceOf(s.Name)]))
			}
		}
	}
	return append(checked, others...)
}

// addition returns the commands that give a server clients. With awaitsCheck, it gets none before its first check.
func (s Server) addition(backend string, exists, awaitsCheck bool) string {
	name := backend + "/" + s.Name
	var commands []string
	if !exists {
		commands = append(commands, fmt.Sprintf("add server %s %s %s %s", name, s.Address, checkTimes, s.settings()))
	}
	if s.Check != unchecked {
		commands = append(commands, "enable health "+name)
	}
	if awaitsCheck { // a server counts as up when its maintenance ends
		commands = append(commands, "set server "+name+" state drain", "set server "+name+" health down")
	}
	return strings.Join(append(commands, "set server "+name+" state ready"), ";")
}

// unwanted returns the servers that the routing's backends must not have.
func (r Routing) unwanted(have map[string]bool) []string {
	rest := maps.Clone(have)
	for backend, servers := range r.Servers {
		for _, s := range servers {
			delete(rest, backend+"/"+s.Name)
		}
	}
	return lists.Filter(slices.Sorted(maps.Keys(rest)), func(server string) bool {
		backend, _, _ := strings.Cut(server, "/")
		_, routed := r.Servers[backend]
		return routed
	})
}

// deleteUnused deletes the removed servers that have no sessions, and reports whether all are gone. HAProxy's own test
// misses a session that waits for its next try, which would then use freed memory.
func (w worker) deleteUnused(ctx context.Context, removed []string) bool {
	if len(removed) == 0 {
		return true
	}
	sessions, err := w.sessions(ctx)
	if err != nil {
		return false
	}

	used := lists.Map(sessions, func(s session) string { return s.backend + "/" + s.server })
	deletions := lists.Map(lists.Without(removed, used), func(server string) string { return "del server " + server })
	if w.run(ctx, deletions) != nil {
		return false
	}
	have, err := w.instanceServers(ctx)
	return err == nil && !slices.ContainsFunc(removed, func(server string) bool { _, exists := have[server]; return exists })
}

// setEntries gives the map from a file other entries.
func (w worker) setEntries(ctx context.Context, file string, want map[string]string) error {
	lines, err := w.list(ctx, "map", file)
	if err != nil {
		return err
	}

	var commands []string
	missing := maps.Clone(want)
	for _, line := range lines {
		key, value, _ := strings.Cut(line, " ")
		delete(missing, key)
		if wanted, stays := want[key]; !stays {
			commands = append(commands, fmt.Sprint("del map ", file, " ", key))
		} else if wanted != value {
			commands = append(commands, fmt.Sprint("set map ", file, " ", key, " ", wanted))
		}
	}
	for key, value := range missing {
		commands = append(commands, fmt.Sprint("add map ", file, " ", key, " ", value))
	}

	for _, command := range commands {
		if err := w.change(ctx, command); err != nil {
			return fmt.Errorf("change %s: %w", file, err)
		}
	}
	return nil
}
