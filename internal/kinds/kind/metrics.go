package kind

import (
	"time"

	"devctl/internal/base/metric"
)

// These metrics have the same names for all kinds, so that one rule covers them.

// Of returns the subject for one thing of a kind, such as a server.
func Of(to metric.Subject, kind, name string) metric.Subject {
	return to.With("kind", kind).With("name", name)
}

// AddReplicas adds how many copies some data has in addition to the first one.
func AddReplicas(to metric.Subject, inSync, wanted int) {
	to.Add("devctl_data_replicas", "Replicas that could take over.", float64(inSync))
	to.Add("devctl_data_replicas_wanted", "Replicas that there should be.", float64(wanted))
}

// AddPrimary adds whether some data has a primary.
func AddPrimary(to metric.Subject, up bool) {
	to.AddBool("devctl_data_primary_up", "Whether the primary runs.", up)
}

// AddBackup adds the state of a backup. saved is zero before the first one, and every is zero without a schedule.
func AddBackup(to metric.Subject, saved time.Time, every time.Duration, problem string) {
	to.AddTime("devctl_backup_timestamp_seconds", "Time up to which the data is saved.", saved)
	to.AddBool("devctl_backup_failed", "Whether the last backup failed or is incomplete.", problem != "")
	if every > 0 {
		to.Add("devctl_backup_interval_seconds", "Planned time between two backups.", every.Seconds())
	}
}

// AddExpiry adds when a certificate expires.
func AddExpiry(to metric.Subject, expires time.Time) {
	to.AddTime("devctl_certificate_expiry_timestamp_seconds", "Time at which the certificate expires.", expires)
}
