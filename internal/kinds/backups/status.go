package backups

import (
	"fmt"
	"time"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/base/metric"
	"devctl/internal/kinds/kind"
)

// problems returns what is wrong with the backups of the stack.
func (s state) problems(now time.Time) []string {
	if s.Deployment == nil {
		return nil
	}
	b, spec := s.backups, s.Deployment.Backups
	age, every := now.Sub(b.Checked), spec.Every()
	switch {
	case spec.Recovering != "":
		return []string{"services and backups wait for the data of backup " + spec.Recovering +
			"; `devctl recover` continues if it was interrupted"}
	case b.BackupProblem != "":
		return []string{b.BackupProblem + "; `devctl backup create` tries again"}
	case spec.Left(b.Last):
		return []string{"no backup is in " + spec.Place() + " yet; `devctl backup create` takes one"}
	case every > 0 && !b.Checked.IsZero() && age > every+every/2:
		return []string{fmt.Sprintf("the last backup is %s old, and one is due every %s", age.Round(time.Minute), every)}
	case b.Backup != nil && b.Backup.Unchecked != "":
		return []string{b.Backup.Unchecked + "; `devctl backup check` loads it into its engine"}
	}
	return nil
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
