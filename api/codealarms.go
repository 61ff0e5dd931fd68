package api

import "time"

// AlarmRule is an alarm that conditions raise. The manual has its name and its labels.
type AlarmRule struct {
	Name     string
	Severity string        // SeverityCritical or SeverityWarning
	Delay    time.Duration // how long a condition must last
	Labels   string        // tell its alarms apart
}

// CodeAlarm says how users hear of the conditions with one code.
type CodeAlarm struct {
	Rule AlarmRule // zero if they raise none
	// HiddenBy are the codes of possible causes. While one affects the subject, only the cause raises an alarm. An outage
	// is only hidden by another outage, and otherwise names its cause. With CodeNodeMissing, the alarm also waits for
	// a node that is away as planned.
	HiddenBy []Code
}

// The alarms of several codes.
var (
	alarmEndpointDown = critical("EndpointDown", 5*time.Minute, "")
	alarmNoPrimary    = critical("NoPrimary", 5*time.Minute, "kind, name, app")
	alarmBackupFailed = warning("BackupFailed", time.Minute, "")
	alarmBackupOld    = warning("BackupOld", 15*time.Minute, "kind, name")
	alarmCertificate  = warning("CertificateExpiring", 15*time.Minute, "kind, name")
	alarmConnections  = warning("ConnectionsNearlyFull", time.Minute, "kind, name, node, unit, app")
	alarmOutOfMemory  = warning("OutOfMemory", time.Minute, "service, kind, name, server, app")
	alarmDegraded     = warning("Degraded", 10*time.Minute, "code, service, kind, name, node, unit, app")
)

// codeAlarms has each code's alarm, and the codes that hide it. A problem without a row raises Degraded. Notes and work
// in progress raise nothing without one.
var codeAlarms = map[Code]CodeAlarm{
	CodeEtcdIncomplete:     raises(critical("QuorumAtRisk", time.Minute, ""), CodeNodeMissing),
	CodeTooFewWorkers:      raises(alarmDegraded, CodeNodeMissing),
	CodeCertificateExpires: raises(alarmCertificate),
	CodeLogsBehind:         raises(warning("LogsNotSent", 10*time.Minute, "node")),
	CodeLogsLost:           raises(warning("LogsLost", 0, "node")),
	CodeUpdatesOverdue:     raises(warning("UpdatesOverdue", 5*time.Minute, "name, reason")),

	CodeNodeMissing:  raises(critical("NodeDown", 0, "node, role, zone, address")),
	CodeDiskFull:     raises(warning("DiskNearlyFull", 2*time.Minute, "node, disk")),
	CodeNodeStale:    raises(alarmDegraded, CodeDiskFull),
	CodeUnitFailing:  raises(alarmDegraded, CodeDiskFull),
	CodeAddonFailing: raises(alarmDegraded, CodeDiskFull),
	// These causes also hide it in the status. Its delay outlasts the last failure of a loop that runs once a minute.
	CodeLoopFailing: raises(warning("LoopFailing", 3*time.Minute, "node, unit"),
		CodeNodeMissing, CodeEtcdIncomplete, CodeEtcdFull, CodeDiskFull, CodeUnitFailing,
		CodePostgresDown, CodePostgresIncomplete, CodeRedisDown, CodeClusterDown, CodeClusterIncomplete),

	CodeServiceDown: raises(critical("ServiceDown", 5*time.Minute, "service, app"),
		CodeNodeMissing, CodeDiskFull, CodeVolumeLost, CodePostgresDown, CodeRedisDown, CodeClusterDown),
	CodeServiceErrors: raises(warning("Many5xx", 3*time.Minute, "service"),
		CodeServiceDown, CodePostgresDown, CodeRedisDown, CodeClusterDown),
	CodeInstanceFailing: raises(alarmDegraded,
		CodeDiskFull, CodeServiceDown, CodePostgresDown, CodeRedisDown, CodeClusterDown, CodeNoReplica),
	CodeTaskFailed: raises(warning("TaskFailed", time.Minute, "service, app"),
		CodePostgresDown, CodeRedisDown, CodeClusterDown),
	CodeTaskOverdue:     raises(warning("TaskOverdue", time.Minute, "service, app")),
	CodeReleaseFailed:   raises(warning("ReleaseFailed", 0, "service, app")),
	CodeServiceStranded: raises(alarmDegraded, CodeNodeMissing),
	CodeInstanceCutOff:  raises(alarmDegraded, CodeNodeMissing, CodeServiceDown),
	CodeOutOfMemory:     raises(alarmOutOfMemory),
	CodeVolumeLost:      raises(critical("VolumeLost", 5*time.Minute, "name, app")),
	CodeVolumeBehind:    raises(alarmDegraded, CodeNodeMissing, CodeDiskFull, CodeNoReplica),

	CodeEndpointDown:     raises(alarmEndpointDown, CodeNodeMissing),
	CodeProxyDown:        raises(alarmEndpointDown, CodeNodeMissing, CodeDiskFull),
	CodeBalancerFailing:  raises(alarmDegraded, CodeNodeMissing),
	CodeProxyConnections: raises(alarmConnections),
	CodeHTTPSInvalid:     raises(alarmCertificate),
	CodeHTTPSUnissued:    raises(alarmDegraded, CodeHTTPSInvalid),

	CodeNoReplica: raises(warning("NoReplica", 5*time.Minute, "kind, name"),
		CodeNodeMissing, CodeDiskFull, CodePostgresDown, CodeRedisDown),
	CodePostgresDown:        raises(alarmNoPrimary, CodeNodeMissing, CodeDiskFull),
	CodePostgresIncomplete:  raises(alarmDegraded, CodeNodeMissing, CodeDiskFull, CodeNoReplica),
	CodePostgresConnections: raises(alarmConnections),
	CodePostgresOutOfMemory: raises(alarmOutOfMemory),
	CodeRedisDown:           raises(alarmNoPrimary, CodeNodeMissing, CodeDiskFull),
	CodeRedisFull:           raises(warning("RedisNearlyFull", time.Minute, "server")),
	CodeRedisConnections:    raises(alarmConnections),
	CodeRedisOutOfMemory:    raises(alarmOutOfMemory),
	CodeClusterDown:         raises(alarmNoPrimary, CodeNodeMissing, CodeDiskFull),
	CodeClusterIncomplete:   raises(alarmDegraded, CodeNodeMissing, CodeDiskFull, CodeClusterDown, CodeNoReplica),

	CodeBackupFailed:          raises(alarmBackupFailed),
	CodeBackupIncomplete:      raises(alarmBackupFailed, CodePostgresDown, CodeRedisDown, CodeClusterDown),
	CodeBackupOverdue:         raises(alarmBackupOld),
	CodeSnapshotFailed:        raises(alarmBackupOld, CodeDiskFull),
	CodePostgresBackupsBehind: raises(alarmBackupOld, CodeDiskFull, CodePostgresDown),
}

func raises(rule AlarmRule, hiddenBy ...Code) CodeAlarm {
	return CodeAlarm{Rule: rule, HiddenBy: hiddenBy}
}

func critical(name string, delay time.Duration, labels string) AlarmRule {
	return AlarmRule{Name: name, Severity: SeverityCritical, Delay: delay, Labels: labels}
}

func warning(name string, delay time.Duration, labels string) AlarmRule {
	return AlarmRule{Name: name, Severity: SeverityWarning, Delay: delay, Labels: labels}
}

// Alarm returns how users hear of the code's conditions.
func (code Code) Alarm() CodeAlarm {
	alarm, declared := codeAlarms[code]
	if !declared && code.Meaning().Severity.IsProblem() {
		return raises(alarmDegraded)
	}
	return alarm
}

// IsProblem reports whether conditions with this severity change the verdict.
func (s Severity) IsProblem() bool { return s == SeverityDown || s == SeverityDegraded }
