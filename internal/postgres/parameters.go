package postgres

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"devctl/api"
	"devctl/internal/base/suggest"
)

// parameter is a row of pg_settings.
type parameter struct {
	category, context, kind, unit string
	min, max                      float64
	choices                       []string
}

// catalog has the parameters of a running copy, by their names in lower case.
type catalog map[string]parameter

// Failover, backups or the logins of devctl depend on these categories and parameters.
var (
	fixedCategories = []string{
		"Replication", "Write-Ahead Log / Archiv", "Write-Ahead Log / Recovery", "File Locations", "Error Handling",
		"Connections and Authentication / SSL", "Connections and Authentication / Authentication", "Developer Options",
		"Preset Options", "Reporting and Logging / Where to Log", "Client Connection Defaults / Shared Library",
	}
	fixedParameters = []string{
		"fsync", "full_page_writes", "synchronous_commit", "wal_sync_method", "allow_alter_system", "client_encoding",
		"default_transaction_read_only", "transaction_read_only", "transaction_isolation", "transaction_deferrable",
		"dynamic_library_path", "standard_conforming_strings", "max_stack_depth", revisionParameter,
	}
)

// bounds narrow PostgreSQL's own, to values with which a copy starts. They are in the units of pg_settings. Of the core's
// parameters that need a restart, users can only set these.
var bounds = map[string]struct{ min, max float64 }{
	"max_connections": {25, 10000}, "max_locks_per_transaction": {32, 16384}, "max_worker_processes": {2, 256},
	"max_pred_locks_per_transaction": {10, 16384}, "autovacuum_max_workers": {1, 64}, "wal_buffers": {4, 32768},
	"shared_buffers": {2048, 1<<30 - 1}, "track_activity_query_size": {100, 16384}, "track_commit_timestamp": {},
	"pg_stat_statements.max": {100, 50000}, "min_wal_size": {32, math.MaxInt32}, "max_wal_size": {32, math.MaxInt32},
}

var (
	parameterName  = regexp.MustCompile(`^[a-z_][a-z0-9_]{0,62}(\.[a-z_][a-z0-9_]{0,62}){0,2}$`)
	parameterValue = regexp.MustCompile(`^[ -~]*$`)
	// PostgreSQL would read a number with a leading zero as octal.
	quantity = regexp.MustCompile(`^(-?(?:0|[1-9][0-9]*)(?:\.[0-9]+)?) ?([a-zA-Z]*)$`)
	scales   = []map[string]float64{
		{"B": 1, "kB": 1 << 10, "8kB": 8 << 10, "MB": 1 << 20, "GB": 1 << 30, "TB": 1 << 40},
		{"us": 1e-3, "ms": 1, "s": 1e3, "min": 60e3, "h": 3600e3, "d": 86400e3},
	}
)

// inUnit converts a value such as 5min into a unit of pg_settings.
func inUnit(value, unit string) (number float64, valid bool) {
	parts := quantity.FindStringSubmatch(value)
	if parts == nil {
		return 0, false
	}
	number, err := strconv.ParseFloat(parts[1], 64)
	for _, scale := range scales {
		if scale[parts[2]] > 0 && scale[unit] > 0 {
			return number * scale[parts[2]] / scale[unit], err == nil
		}
	}
	return number, err == nil && parts[2] == ""
}

// check returns why a user cannot give a parameter this value.
func (all catalog) check(name, value string) error {
	p, known := all[name]
	limits, bounded := bounds[name]
	custom := strings.Contains(name, ".") // of an extension or an app
	inCategory := func(start string) bool { return strings.HasPrefix(p.category, start) }
	switch {
	case !parameterName.MatchString(name), !known && !custom:
		return errors.New("PostgreSQL has no such setting" + suggest.Hint(name, slices.Sorted(maps.Keys(all))))
	case len(value) > 500, !parameterValue.MatchString(value):
		return errors.New("must have up to 500 printable ASCII characters")
	case name == "jit":
		return errors.New("the image has no compiler for queries")
	case name == "shared_preload_libraries":
		return errors.New("it follows devctl:postgres.extensions in the spec")
	case slices.Contains(fixedParameters, name), slices.ContainsFunc(fixedCategories, inCategory),
		p.context == "postmaster" && !bounded && !custom:
		return errors.New("a change could endanger failover or backups")
	case bounded:
		p.min, p.max = limits.min, limits.max
	}
	return p.check(value)
}

func (p parameter) check(value string) error {
	switch p.kind {
	case "bool":
		if !slices.Contains([]string{"on", "off", "true", "false", "yes", "no", "1", "0"}, strings.ToLower(value)) {
			return errors.New("must be on or off")
		}
	case "enum":
		if !slices.Contains(p.choices, strings.ToLower(value)) {
			return errors.New("must be one of " + strings.Join(p.choices, ", "))
		}
	case "integer", "real":
		if number, valid := inUnit(value, p.unit); valid && number >= p.min && number <= p.max {
			return nil
		}
		if p.unit == "" {
			return fmt.Errorf("must be a number from %.10g to %.10g", p.min, p.max)
		}
		return fmt.Errorf("must be from %.10g to %.10g times %s, with a unit as in 64MB or 5min", p.min, p.max, p.unit)
	}
	return nil
}

const (
	defaultConnections = "200"
	maxParameters      = 100
	// Shared memory for each connection, and for each lock that it may take. Both are rounded up.
	connectionBytes, lockBytes = 32 << 10, 400
	// backendBytes is for the process of a connection. One that has read the catalog takes 3 MiB, and queries need the rest.
	backendBytes = 4 << 20
	// baseBytes is for Patroni, pgBackRest and PostgreSQL's own processes.
	baseBytes = 96 << 20
)

// setting returns a number that was checked, in a unit of pg_settings.
func setting(s api.PostgresServer, name, otherwise, unit string) float64 {
	value, _ := inUnit(cmp.Or(s.Settings[name], otherwise), unit)
	return value
}

// MaxConnections returns how many connections a server accepts.
func MaxConnections(s api.PostgresServer) int {
	return int(setting(s, "max_connections", defaultConnections, ""))
}

func sharedMemory(s api.PostgresServer) int64 {
	pages := setting(s, "shared_buffers", fmt.Sprint(s.Memory/4, "B"), "8kB") + setting(s, "wal_buffers", "0", "8kB")
	locks := setting(s, "max_locks_per_transaction", "64", "") + setting(s, "max_pred_locks_per_transaction", "64", "")
	return int64(pages*(8<<10) + float64(MaxConnections(s))*(connectionBytes+locks*lockBytes))
}

// MemoryLimit returns the memory at which a copy is killed. It is more than the server's if all its connections need that.
func MemoryLimit(s api.PostgresServer) int64 {
	needed := baseBytes + sharedMemory(s) + int64(MaxConnections(s))*backendBytes
	return max(s.Memory, needed-needed%(1<<20))
}

// CheckSize refuses too many settings, and those that leave too little of a copy's memory for queries.
func CheckSize(s api.PostgresServer) error {
	if len(s.Settings) > maxParameters {
		return fmt.Errorf("a server can have %d settings, not %d", maxParameters, len(s.Settings))
	}
	if shared := sharedMemory(s); shared > s.Memory*6/10 {
		return fmt.Errorf("buffers, connections and locks would take %d MiB, which is over 60%% of a member's %d MiB",
			shared>>20, s.Memory>>20)
	}
	return nil
}

// revisionParameter shows which of the user's settings a copy has loaded.
const revisionParameter = "devctl.settings"

func revision(s api.PostgresServer) string {
	return api.ServiceHash([]byte(s.ID), fmt.Sprintf("%q", s.Settings))[:12]
}

// clientCheck is how often a statement checks that its client is still connected. Otherwise a cancelled migration would
// keep running, and keep its locks.
const clientCheck = "2s"

// parameters returns those that Patroni reads from etcd. Running copies load a change by themselves.
func parameters(s api.PostgresServer) map[string]string {
	out := map[string]string{
		"max_connections":                  defaultConnections,
		"client_connection_check_interval": clientCheck,
		revisionParameter:                  revision(s),
	}
	maps.Copy(out, s.Settings)
	return out
}
