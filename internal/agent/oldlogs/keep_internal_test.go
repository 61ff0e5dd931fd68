package oldlogs

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"devctl/api"
)

func TestNoiseOnlyErasesItsOwnLines(t *testing.T) {
	t.Parallel()
	s := Store(t.TempDir())
	var entries strings.Builder
	log := func(second int, unit, message string) {
		fmt.Fprintf(&entries, `{"__REALTIME_TIMESTAMP":"%d000000","_SYSTEMD_UNIT":"%s.service","MESSAGE":%s,"_HOSTNAME":"w","SYSLOG_IDENTIFIER":"a","_PID":"7"}`+"\n", second, unit, message)
	}
	log(1, "app-db-1", `"one\n"`)
	log(2, "app-db-2-3fa92b", `[27,91,49,109,116,119,111]`)
	for n := range 3000 {
		log(3+n, "app-loud-1", `"`+strings.Repeat("x", 1000)+`"`)
	}
	if err := s.add(strings.NewReader(entries.String())); err != nil {
		t.Fatal(err)
	}
	read := func(req api.LogsRequest, unit string, before int64) string {
		var out strings.Builder
		req.Units = []string{unit}
		if err := s.print(req, before*1e6, &out); err != nil {
			t.Fatal(err)
		}
		return out.String()
	}
	for _, limit := range []int{maxStore, 10000} {
		err := s.shrink(limit)
		if n := len(read(api.LogsRequest{Lines: 9999}, "app-loud-*", 9999)); err != nil || n == 0 || n > min(limit, maxService) {
			t.Errorf("the noisy service keeps %d of %d bytes: %v", n, limit, err)
		}
	}
	const one, two = "1970-01-01T00:00:01+0000 w a[7]: one\n", "1970-01-01T00:00:02+0000 w a[7]: two\n"
	for name, tc := range map[string][2]string{
		"all":                  {read(api.LogsRequest{Lines: 9}, "app-db-*", 9), one + two},
		"the last":             {read(api.LogsRequest{Lines: 1}, "app-db-*", 9), two},
		"since":                {read(api.LogsRequest{Since: time.Unix(2, 0)}, "app-db-*", 9), two},
		"one instance":         {read(api.LogsRequest{Lines: 9}, "app-db-1.service", 9), one},
		"the journal has some": {read(api.LogsRequest{Lines: 9}, "app-db-*", 2), one},
	} {
		if tc[0] != tc[1] {
			t.Errorf("%s: got %q, want %q", name, tc[0], tc[1])
		}
	}
}
