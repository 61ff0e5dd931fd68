package view

import (
	"devctl/internal/cli/output"
	"devctl/stacks"
)

// Unprotected returns the lines that say what a stack on the user's own servers still lacks for a bad day.
func Unprotected(style output.Style, spec *stacks.Spec) []string {
	if len(spec.Servers) == 0 {
		return nil
	}
	g := output.NewGrid()
	if spec.BackupFolder() == "" {
		lost := "are lost with the server"
		if len(spec.Servers) > 1 {
			lost = "are lost if all servers are"
		}
		g.Row("  Backups", lost+": add a bucket, see `devctl docs servers`")
	}
	if !spec.SendsAlarms() {
		g.Row("  Alarms", "a failed service, a full disk or an old backup sends none: see `devctl docs alarms`")
	}
	if !spec.HasReceiver(stacks.ReceiverPing) {
		g.Row("  Ping", "a dead stack cannot send an alarm: add a ping, see `devctl docs alarms`")
	}
	if len(spec.Servers) > 1 && spec.HasFixedRecords() {
		g.Row("  Failover", "visitors still go to a dead server: add a load balancer or DNS failover, see `devctl docs servers`")
	}
	rows := g.Lines()
	if len(rows) == 0 {
		return nil
	}
	return append([]string{"", style.Warn("Not protected yet:")}, rows...)
}
