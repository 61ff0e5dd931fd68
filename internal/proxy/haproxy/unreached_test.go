package haproxy

import (
	"slices"
	"testing"
)

func TestParseUnreached(t *testing.T) {
	t.Parallel()
	const stats = `# pxname,svname,status,check_status,last_chk,addr,
_front.web.80,works,UP,L4OK,,10.0.0.1:1,
_front.web.80,starts,DOWN,L4CON,Connection refused,10.0.0.1:2,
_front.web.80,dropped,DOWN,* L4TOUT,,10.0.0.2:1,
_front.web.80,rejected,DOWN,L4CON,"No route to host, at step 1",10.0.0.3:1,
_front.web.80,late-once,UP 1/2,L4TOUT,,10.0.0.4:1,
_front.web.80.pool,dropped,DOWN (via _front.web.80/dropped),,,10.0.0.2:1,
shop_postgres-5432,replica,DOWN,L4TOUT,,10.0.0.2:2,

`
	got, err := parseUnreached(stats)
	if want := []string{"10.0.0.2:1", "10.0.0.3:1"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q and %v, want %q", got, err, want)
	}
	if _, err := parseUnreached("Can't find the target PID\n"); err == nil {
		t.Error("an error of HAProxy counts as a table")
	}
}
