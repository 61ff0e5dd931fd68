package otlp

import (
	"net/http"
	"net/url"
	"regexp"
	"strings"
)

// headerPattern refuses a value that starts with "=", which is a bare token in base64.
const headerPattern = `[A-Za-z0-9_-]+ *= *[!-+\--<>-~][ -+\--~]*`

// Headers matches a list of headers in the format of OTEL_EXPORTER_OTLP_HEADERS: name=value,name=value.
var Headers = regexp.MustCompile(`^` + headerPattern + `(, *` + headerPattern + `)*$`)

// ParseHeaders reads such a list. It skips parts without an equals sign. Values may be percent-encoded.
func ParseHeaders(list string) http.Header {
	headers := http.Header{}
	for part := range strings.SplitSeq(list, ",") {
		name, value, found := strings.Cut(part, "=")
		if !found {
			continue
		}

		if decoded, err := url.PathUnescape(value); err == nil {
			value = decoded
		}
		headers.Add(strings.TrimSpace(name), strings.TrimSpace(value))
	}

	return headers
}
