package rehearsal

import (
	"fmt"

	"devctl/api"
)

// backUpWithoutBucket reads and takes backups while the first of three servers is lost.
func (s *shop) backUpWithoutBucket() {
	s.set("backups", nil)
	s.must("up")
	s.must("backup", "create")
	s.lose("main-1")
	s.must("backup", "check")
	s.must("etcd", "snapshot", "list")
	s.must("backup", "create")
	s.Check(s.nodes["main-1"].PowerOn())
	list := "ls " + api.NodeBackupsDir("prod") + "/info"
	s.Until("the backups on the returned server", func() error {
		got, err := s.nodes["main-1"].Sh(list)
		if want, _ := s.nodes["main-2"].Sh(list); err == nil && got != want {
			err = fmt.Errorf("it has %q, want %q", got, want)
		}
		return err
	})
	s.waitHealthy()
	s.moveToBucket()
}

// moveToBucket also takes the backup that the status asks for. Until then, the stack is degraded, and updates wait.
func (s *shop) moveToBucket() {
	s.set("backups", map[string]string{"bucket": backups, "endpoint": "https://" + s3Host})
	s.must("up")
	s.must("backup", "create")
}
