package e2e

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/test/poll"
)

const (
	reserveDir = api.VolumesDir + "/.reserve"
	// keepUploading takes each block that becomes free.
	keepUploading = `systemd-run --quiet --unit=uploader sh -c \
'while sleep 0.1; do cat /dev/zero >>` + api.VolumesDir + `/uploads/more 2>/dev/null; done'`
	// leaveSmallDisk undoes moveVolumesToSmallDisk, and keeps PostgreSQL's data.
	leaveSmallDisk = `dir=` + api.VolumesDir + `
systemctl stop devctl-agent
systemctl stop postgres-backups 'app-shop_postgres-*'
cd $dir; umount --lazy $dir
rm -r $dir/shop_postgres-*; cp -a shop_postgres-* $dir
systemctl start devctl-agent`
)

// fillOnlyDisk fills the disk of a PostgreSQL server without replicas, and follows the advice of status.
func (s *shop) fillOnlyDisk(t *testing.T, _ *stack) {
	only := node(t, s.status(t), "main-1")
	onNode := func(script string) string { return docker(t, "exec", only.ID, "sh", "-ec", script) }
	awaitReserve := func(want string) {
		poll.Until(t, "the reserve has "+want, func() error {
			if got := strings.TrimSpace(onNode("echo $(ls " + reserveDir + " 2>/dev/null)")); got != want {
				return fmt.Errorf("it has %q", got)
			}
			return nil
		})
	}
	sql := func(statement string) {
		poll.Until(t, statement, func() error {
			_, err := query(s.url, statement)
			return err
		})
	}
	onNode(moveVolumesToSmallDisk)
	awaitReserve("first last")
	s.healthy(t, 1, time.Now())

	onNode(fmt.Sprintf(leaveFree, 150))
	sql("CREATE TABLE big (line text)")
	poll.Until(t, "an import fails", func() error {
		if _, err := query(s.url, "INSERT INTO big SELECT repeat('x', 1000) FROM generate_series(1, 300000)"); err == nil {
			return errors.New("the disk still has room")
		}
		return nil
	})
	awaitReserve("last")
	s.hasVerdict(t, api.VerdictDegraded, "the disk of main-1 is ", "devctl postgres connect shop")
	s.commits.check(t)

	onNode(keepUploading)
	release := regexp.MustCompile(`release the last reserve: devctl ([^;]+);`)
	var advice []string
	s.waitStatus(t, "it names the last reserve", func(st api.Status) error {
		problems := strings.Join(st.Problems, "\n")
		if strings.Contains(problems, "postgres restore") {
			t.Errorf("it advises a restore: %s", problems)
		}
		if advice = release.FindStringSubmatch(problems); advice == nil {
			return fmt.Errorf("the problems are %s", problems)
		}
		return nil
	})
	onNode("systemctl stop uploader")
	s.must(t, strings.Fields(advice[1])...)
	sql("DROP TABLE IF EXISTS big")

	onNode("rm -r " + api.VolumesDir + "/uploads")
	awaitReserve("first last")
	onNode(leaveSmallDisk)
	s.healthy(t, 1, time.Now())
	s.commits.check(t)
}
