package backups

import (
	"time"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/base/metric"
	"devctl/internal/kinds/kind"
)

// conditions returns what is wrong with the backups of the stack.
func (s state) conditions(now time.Time) api.Conditions {
	all := append(s.mostUrgent(now), dropConditions(s.backups.Drops)...)
	if damage := s.backups.Damage; damage != "" {
		c := api.CodeBackupDamaged.Of("", "%s", damage)
		all = append(all, c.WithNext("the controllers replace it with a full backup; if that has failed, run `devctl backup create`"))
	}
	if task := s.backups.Backup; task != nil && task.OldDumps != "" {
		all = append(all, api.CodeBackupOldDump.Of("", "%s", task.OldDumps))
	}
	return all
}

// mostUrgent returns at most one condition about the attempts to take backups.
func (s state) mostUrgent(now time.Time) api.Conditions {
	b, spec := s.backups, s.Deployment.Backups
	age, every := now.Sub(b.Checked), spec.Every()

	var c api.Condition
	switch {
	case spec.Recovering != "":
		c = api.CodeRecoveryIncomplete.Of("", "services and backups wait for the data of backup %s", spec.Recovering).
			WithNext("`devctl recover` continues if it was interrupted")
	case b.BackupProblem != "" && b.Gap != nil:
		c = api.CodeBackupIncomplete.Of("", "%s", b.BackupProblem).WithNext("`devctl backup create` tries again")
	case b.BackupProblem != "":
		c = api.CodeBackupFailed.Of("", "%s", b.BackupProblem).WithNext("`devctl backup create` tries again")
	case spec.Left(b.Last):
		c = api.CodeBackupOverdue.Of("", "no backup is in %s yet", spec.Place()).WithNext("`devctl backup create` takes one")
	case every > 0 && !b.Checked.IsZero() && age > every+every/2:
		c = api.CodeBackupOverdue.Of("", "the last backup is %s old, and one is due every %s", age.Round(time.Minute), every).
			WithNext("`devctl backup create` takes one")
	case b.Backup != nil && b.Backup.Unchecked != "":
		c = api.CodeBackupUnchecked.Of("", "%s", b.Backup.Unchecked).WithNext("`devctl backup check` loads it into its engine")
	default:
		return nil
	}
	return api.Conditions{c}
}

// metrics adds the age of each missing part's last copy. The stack's own time advances with each partial backup.
func metrics(s kind.State, st api.Status, to metric.Subject) {
	if s.Deployment == nil {
		return
	}
	for _, m := range st.Backups.Missing() {
		if partOf(m).Kind.Continuous() { // its archive has these metrics
			continue
		}
		saved, _ := backup.Begun(m.LastCopy) // zero without a copy
		kind.AddBackup(kind.Of(to, m.Kind, m.Name), saved, s.Deployment.Backups.Every(), "missing")
	}
}
