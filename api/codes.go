package api

import (
	"maps"
	"slices"
)

// Code names a kind of condition. A released code keeps its name and its meaning.
type Code string

// Meaning is what all conditions with one code have in common. Code.Alarm says how users hear of them.
type Meaning struct {
	About About
	// Severity is the usual one. The conditions of an environment are only notes, because they harm no visitor.
	Severity Severity
	// Blocks means that changes of machines wait until the condition has ended. They do not wait for the stack's own
	// services and databases, because a change may be their repair.
	Blocks bool
}

// The codes of the stack and its control plane.
var (
	CodeNothingDeployed    = blocking("nothing-deployed", AboutStack, SeverityDown)
	CodeDeploying          = blocking("deploying", AboutStack, SeverityProgress) // devctl's own parts change
	CodeRolledBack         = define("rolled-back", AboutStack, SeverityNote)     // the last deployment has failed
	CodeNoQuorum           = blocking("no-quorum", AboutStack, SeverityDown)     // only commands report it
	CodeEtcdFull           = blocking("etcd-full", AboutStack, SeverityDegraded)
	CodeEtcdIncomplete     = blocking("etcd-incomplete", AboutStack, SeverityDegraded) // a member is missing, or has no vote
	CodeTooFewWorkers      = blocking("too-few-workers", AboutStack, SeverityDegraded)
	CodeScalingStuck       = define("scaling-stuck", AboutStack, SeverityDegraded)
	CodeCertificateExpires = define("certificate-expires", AboutStack, SeverityDegraded) // one between devctl's own parts
	CodeSSHKeysBehind      = define("ssh-keys-behind", AboutStack, SeverityDegraded)
	CodeSettingUnused      = define("setting-unused", AboutStack, SeverityDegraded) // a key of the spec has no effect
	CodeLoginFailing       = define("login-failing", AboutStack, SeverityDegraded)
	CodeLogsBehind         = define("logs-behind", AboutStack, SeverityNote)
	CodeLogsLost           = define("logs-lost", AboutStack, SeverityNote)
	CodeUpdatesOverdue     = define("updates-overdue", AboutStack, SeverityNote)
)

// The codes of nodes.
var (
	CodeNodeMissing        = blocking("node-missing", AboutNode, SeverityDegraded)
	CodeNodeStale          = define("node-stale", AboutNode, SeverityDegraded) // the states of its units are old
	CodeNodeFloods         = blocking("node-floods", AboutNode, SeverityDegraded)
	CodeNodeTooSmall       = define("node-too-small", AboutNode, SeverityDegraded)
	CodeNodeDrained        = define("node-drained", AboutNode, SeverityNote)
	CodeClockWrong         = blocking("clock-wrong", AboutNode, SeverityDegraded)
	CodeDiskFull           = define("disk-full", AboutNode, SeverityDegraded)       // or nearly full
	CodeUnitFailing        = blocking("unit-failing", AboutNode, SeverityDegraded)  // one of devctl's own parts
	CodeUnitChanging       = blocking("unit-changing", AboutNode, SeverityProgress) // it starts, stops or reloads
	CodeLoopFailing        = define("loop-failing", AboutNode, SeverityDegraded)    // one of them keeps logging the same failure
	CodeAddonFailing       = define("addon-failing", AboutNode, SeverityDegraded)   // monitoring, log shipping or snippets
	CodeAddonChanging      = define("addon-changing", AboutNode, SeverityProgress)
	CodeUpdateSourceFailed = define("update-source-failed", AboutNode, SeverityNote)
)

// The codes of services, tasks and their volumes.
var (
	CodeServiceDown      = define("service-down", AboutService, SeverityDown)
	CodeServiceStarting  = define("service-starting", AboutService, SeverityProgress) // for the first time
	CodeServiceStopped   = define("service-stopped", AboutService, SeverityNote)      // by a user
	CodeServicePaused    = define("service-paused", AboutService, SeverityProgress)   // until its migrations have run again
	CodeServiceErrors    = define("service-errors", AboutService, SeverityDegraded)   // nearly all responses are 5xx
	CodeServiceStranded  = define("service-stranded", AboutService, SeverityDegraded) // the node of its volume is missing
	CodeInstanceFailing  = define("instance-failing", AboutService, SeverityDegraded)
	CodeInstanceChanging = define("instance-changing", AboutService, SeverityProgress)
	CodeInstanceCutOff   = define("instance-cut-off", AboutService, SeverityDegraded)  // a proxy does not reach it
	CodeCheckStalled     = define("check-stalled", AboutService, SeverityDegraded)     // its health check no longer runs
	CodeReleaseFailed    = define("release-failed", AboutService, SeverityDegraded)    // after its deploy had ended
	CodeStopKilled       = define("stop-killed", AboutService, SeverityNote)           // at the end of its grace period
	CodeDatabaseChanging = define("database-changing", AboutService, SeverityProgress) // a first start, or a new image
	CodeMemoryKill       = define("memory-kill", AboutService, SeverityNote)
	CodeOutOfMemory      = define("out-of-memory", AboutService, SeverityDegraded) // processes are killed again and again
	CodeTaskFailed       = define("task-failed", AboutService, SeverityDegraded)   // a note if it has no schedule
	CodeTaskOverdue      = define("task-overdue", AboutService, SeverityDegraded)

	CodeVolumeLost       = define("volume-lost", AboutVolume, SeverityDown) // degraded if only tasks or stopped services use it
	CodeVolumeCopying    = blocking("volume-copying", AboutVolume, SeverityProgress)
	CodeVolumeBehind     = define("volume-behind", AboutVolume, SeverityDegraded) // a replica is not in sync
	CodeVolumeDatabase   = define("volume-database", AboutVolume, SeverityDegraded)
	CodeVolumeHalfFilled = define("volume-half-filled", AboutVolume, SeverityDegraded) // a first start was cut short
	CodeVolumeConflict   = define("volume-conflict", AboutVolume, SeverityDegraded)
)

// The codes of the way from clients to services.
var (
	CodeEndpointDown     = blocking("endpoint-down", AboutStack, SeverityDown)
	CodeEndpointSplit    = blocking("endpoint-split", AboutStack, SeverityDegraded) // several nodes have its address
	CodeEndpointFlapping = define("endpoint-flapping", AboutStack, SeverityDegraded)
	CodeBalancerFailing  = blocking("balancer-failing", AboutStack, SeverityDegraded)
	CodeBalancerUnproven = define("balancer-unproven", AboutStack, SeverityNote) // an external one sends no health checks
	CodeProxyDown        = define("proxy-down", AboutStack, SeverityDown)
	CodeProxyConnections = define("proxy-connections", AboutNode, SeverityDegraded)
	CodePortTaken        = define("port-taken", AboutNode, SeverityDegraded)
	CodeDNSFailing       = define("dns-failing", AboutStack, SeverityDegraded)

	CodeHTTPSOrdering   = define("https-ordering", AboutHost, SeverityProgress)
	CodeHTTPSStaging    = define("https-staging", AboutHost, SeverityNote)        // the issuer is only for tests
	CodeHTTPSUnissued   = define("https-unissued", AboutHost, SeverityDegraded)   // the host gets no new certificate
	CodeHTTPSIncomplete = define("https-incomplete", AboutHost, SeverityDegraded) // the user's own lacks its chain
	CodeHTTPSInvalid    = define("https-invalid", AboutHost, SeverityDegraded)    // it is not valid, or soon will not be
)

// The codes of databases.
var (
	// CodeNoReplica is also for Redis and replicated volumes. It is a note, because other conditions say what is wrong.
	CodeNoReplica = define("no-replica", AboutPostgres, SeverityNote)

	CodePostgresDown        = define("postgres-down", AboutPostgres, SeverityDown)
	CodePostgresIncomplete  = define("postgres-incomplete", AboutPostgres, SeverityDegraded) // a member is not in sync
	CodePostgresConnections = define("postgres-connections", AboutPostgres, SeverityDegraded)
	CodePostgresOutOfMemory = define("postgres-out-of-memory", AboutPostgres, SeverityDegraded)
	CodePostgresAltered     = define("postgres-altered", AboutPostgres, SeverityDegraded) // SQL has changed what devctl manages
	CodePostgresRestartDue  = define("postgres-restart-due", AboutPostgres, SeverityDegraded)

	CodeRedisDown        = define("redis-down", AboutRedis, SeverityDown)
	CodeRedisFull        = define("redis-full", AboutRedis, SeverityDegraded)
	CodeRedisConnections = define("redis-connections", AboutRedis, SeverityDegraded)
	CodeRedisOutOfMemory = define("redis-out-of-memory", AboutRedis, SeverityDegraded)
	CodeRedisBlocked     = define("redis-blocked", AboutRedis, SeverityNote) // by a slow command
	CodeRedisFailovers   = define("redis-failovers", AboutRedis, SeverityNote)

	CodeClusterDown       = blocking("redis-cluster-down", AboutRedis, SeverityDown)
	CodeClusterIncomplete = blocking("redis-cluster-incomplete", AboutRedis, SeverityDegraded)
	CodeClusterChanging   = blocking("redis-cluster-changing", AboutRedis, SeverityProgress)
)

// The codes of backups.
var (
	CodeBackupFailed          = define("backup-failed", AboutStack, SeverityDegraded)
	CodeBackupIncomplete      = define("backup-incomplete", AboutStack, SeverityDegraded) // a part has failed
	CodeBackupDamaged         = define("backup-damaged", AboutStack, SeverityDegraded)    // until a full backup is complete
	CodeBackupOldDump         = define("backup-old-dump", AboutStack, SeverityNote)
	CodeBackupOverdue         = define("backup-overdue", AboutStack, SeverityDegraded)
	CodeBackupUnchecked       = define("backup-unchecked", AboutStack, SeverityDegraded)
	CodeStackClosed           = define("stack-closed", AboutStack, SeverityDown)        // by `devctl destroy`
	CodeDropping              = define("dropping", AboutStack, SeverityNote)            // a Drop keeps some data closed
	CodeHalfReplaced          = define("half-replaced", AboutStack, SeverityDown)       // and it cannot be undone now
	CodeSnapshotFailed        = define("snapshot-failed", AboutStack, SeverityDegraded) // of etcd
	CodePostgresBackupsBehind = define("postgres-backups-behind", AboutPostgres, SeverityDegraded)
	CodeRecoveryIncomplete    = define("recovery-incomplete", AboutStack, SeverityDegraded)
	CodePostgresRestoring     = define("postgres-restoring", AboutPostgres, SeverityDegraded)
	CodeRedisRestoring        = define("redis-restoring", AboutRedis, SeverityDegraded)
)

var meanings = map[Code]Meaning{}

func define(code Code, about About, severity Severity) Code {
	meanings[code] = Meaning{About: about, Severity: severity}
	return code
}

func blocking(code Code, about About, severity Severity) Code {
	meanings[code] = Meaning{About: about, Severity: severity, Blocks: true}
	return code
}

// Codes returns all codes, sorted.
func Codes() []Code { return slices.Sorted(maps.Keys(meanings)) }

// Meaning returns what the code stands for, or the zero value for a code of a later release.
func (code Code) Meaning() Meaning { return meanings[code] }

// HasOwnEvents reports whether events about nodes, units, runs or a kind's lines already cover the code's conditions.
func (code Code) HasOwnEvents() bool {
	covered := []Code{
		CodeInstanceFailing, CodeAddonFailing, CodeServiceDown, CodeTaskFailed, CodeHTTPSUnissued, CodePostgresIncomplete,
		CodeNoReplica,
	}
	return code.Meaning().Blocks || slices.Contains(covered, code)
}
