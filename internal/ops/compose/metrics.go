package compose

import (
	"cmp"
	"encoding/json"
	"net/url"
	"regexp"
	"strconv"

	"devctl/api"
)

// metricsAt matches PORT and PORT/PATH.
var metricsAt = regexp.MustCompile(`^(\d{1,5})(/[^\s#]*)?$`)

// metrics translates where a service serves its own metrics. The value is nil without the key.
func (l *reader) metrics(service string, value *portAndPath) api.ServiceMetrics {
	if value == nil {
		return api.ServiceMetrics{}
	}
	path := "services." + service + "." + extensionKey + ".metrics"
	var out api.ServiceMetrics
	if found := metricsAt.FindStringSubmatch(string(*value)); found != nil {
		out.Port, _ = strconv.Atoi(found[1])
		out.Path = cmp.Or(found[2], "/metrics")
	}
	if _, err := url.ParseRequestURI(out.Path); err != nil || out.Port < 1 || out.Port > 65535 {
		l.report(path, "is %.80q, must be a port of the container, like 9100, or a port with a path, like 8080/stats", *value)
	}
	if l.ends(service) {
		l.report(path, "only works for a service that runs all the time")
	}
	return out
}

// portAndPath is a string, or the text of a value of another type.
type portAndPath string

func (p *portAndPath) UnmarshalJSON(text []byte) error {
	if json.Unmarshal(text, (*string)(p)) != nil {
		*p = portAndPath(text)
	}
	return nil
}
