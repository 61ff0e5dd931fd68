package units

import (
	"regexp"
	"strings"

	"devctl/api"
)

// instanceName matches the names of services', tasks' and databases' units without ".service". Its groups are the service and the
// instance's number.
var instanceName = regexp.MustCompile(`^` + api.InstancePrefix + `(.+?)(?:(-\d+)(?:` + AnyVersion + `)?|_run-\w+|_once-\d+)$`)

// InstanceOf returns the service of a unit, and the name by which users know the instance: web and web-1. A run has the name of its
// task. For other units, both are empty. ".service" may be missing.
func InstanceOf(unit string) (service, instance string) {
	match := instanceName.FindStringSubmatch(strings.TrimSuffix(unit, ".service"))
	if match == nil {
		return "", ""
	}
	return match[1], match[1] + match[2]
}
