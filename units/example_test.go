package units_test

import (
	"fmt"

	"devctl/units"
)

// A Service renders itself as a unit for a node of a stack.
func ExampleService_Unit() {
	service := units.Service{
		Description: "Report the load",
		Environment: []string{"GREETING=good morning"},
		Start:       units.Command{"/usr/bin/vmstat", "60"},
	}

	fmt.Print(service.Unit("load.service").Text)
	// Output:
	// [Unit]
	// Description=Report the load
	// StartLimitIntervalSec=0
	//
	// [Service]
	// Environment="GREETING=good morning"
	// ExecStart=/usr/bin/vmstat 60
	// ExecStopPost=-+/usr/local/bin/devctld ended %n
	// RestartSec=100ms
	// SyslogIdentifier=%N
	//
	// [Install]
	// WantedBy=multi-user.target
}
