package units

// LogSenderName is the name of the unit that LogSender returns.
const LogSenderName = "devctl-logs.service"

// LogSender returns the unit that sends the node's journal to the controllers.
func LogSender() Unit {
	s := daemon("send-logs")
	s.Description = "Ship the logs of this node"
	s.Documentation = "https://opentelemetry.io/docs/specs/otlp/"
	s.Environment = []string{"GOMAXPROCS=1", "GOMEMLIMIT=48MiB"}

	// Units stop in reverse order. This one stops after all services and before the network, so it sends their last lines.
	s.wants = []string{"network-online.target"}
	s.After = []string{"devctl-wireguard.service"}
	s.Before = []string{setupUnit}
	s.environmentFiles = nil // setup has not completed them yet
	s.kind = "exec"
	s.StartTimeout = ""
	s.killMode = "mixed" // journalctl must outlive the signal

	s.hardening = hardening([]string{Data(LogSenderName)}, nil)
	relaxTimers(&s)

	return s.Unit(LogSenderName)
}
