package compose

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"devctl/internal/kinds/containers"
)

// What Linux knows, without the prefixes SIG, RLIMIT_ and CAP_. A node would refuse anything else when the service starts.
var (
	signals = regexp.MustCompile(`^(?:SIG)?(?:[1-9]|[1-5][0-9]|6[0-4]|RTM(?:IN|AX)(?:[-+][0-9]+)?|ABRT|ALRM|BUS|CHLD|CLD|CONT|FPE|HUP|ILL|INT|IO|IOT|` +
		`KILL|PIPE|POLL|PROF|PWR|QUIT|SEGV|STKFLT|STOP|SYS|TERM|TRAP|TSTP|TTIN|TTOU|URG|USR1|USR2|VTALRM|WINCH|XCPU|XFSZ)$`)
	ulimits      = strings.Fields("core cpu data fsize locks memlock msgqueue nice nofile nproc rss rtprio rttime sigpending stack")
	capabilities = strings.Fields(`ALL AUDIT_CONTROL AUDIT_READ AUDIT_WRITE BLOCK_SUSPEND BPF CHECKPOINT_RESTORE CHOWN DAC_OVERRIDE DAC_READ_SEARCH
		FOWNER FSETID IPC_LOCK IPC_OWNER KILL LEASE LINUX_IMMUTABLE MAC_ADMIN MAC_OVERRIDE MKNOD NET_ADMIN NET_BIND_SERVICE NET_BROADCAST
		NET_RAW PERFMON SETFCAP SETGID SETPCAP SETUID SYSLOG SYS_ADMIN SYS_BOOT SYS_CHROOT SYS_MODULE SYS_NICE SYS_PACCT SYS_PTRACE
		SYS_RAWIO SYS_RESOURCE SYS_TIME SYS_TTY_CONFIG WAKE_ALARM`)
)

// checkProcess reports settings of a service's process that Compose's library does not check.
func (l *reader) checkProcess(path string, s types.ServiceConfig) {
	if s.StopSignal != "" && !signals.MatchString(strings.ToUpper(s.StopSignal)) {
		l.report(path+".stop_signal", "is %s, must be a signal, for example SIGINT", s.StopSignal)
	}
	for name := range s.Ulimits {
		if !slices.Contains(ulimits, name) {
			l.report(path+".ulimits."+name, "is not a limit, must be one of %s", strings.Join(ulimits, ", "))
		}
	}
	for key, names := range map[string][]string{"cap_add": s.CapAdd, "cap_drop": s.CapDrop} {
		for _, name := range names {
			if !slices.Contains(capabilities, containers.Capability(name)) {
				l.report(path+"."+key, "has %s, must be a capability of Linux, for example NET_BIND_SERVICE", name)
			}
		}
	}
	for key, folders := range map[string][]string{"working_dir": {cmp.Or(s.WorkingDir, "/")}, "tmpfs": s.Tmpfs} {
		for _, folder := range folders {
			if !strings.HasPrefix(folder, "/") {
				l.report(path+"."+key, "has %s, must be an absolute path", folder)
			}
		}
	}
}
