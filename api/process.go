package api

// Process has the less common settings of a service's program.
type Process struct {
	// Texts are the variables whose values have several lines.
	Texts           map[string]string `json:"texts,omitempty"`
	NoNewPrivileges bool              `json:"noNewPrivileges,omitempty"`
	// Unconfined are the profiles that are turned off: apparmor, seccomp.
	Unconfined []string          `json:"unconfined,omitempty"`
	Sysctls    map[string]string `json:"sysctls,omitempty"`
	Groups     []string          `json:"groups,omitempty"` // in addition to those of its user
	Pids       int64             `json:"pids,omitempty"`   // maximum number of processes and threads; 0: no limit
	Terminal   bool              `json:"terminal,omitempty"`
	OpenStdin  bool              `json:"openStdin,omitempty"`
}
