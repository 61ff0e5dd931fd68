package etcdmember_test

import (
	"fmt"
	"strings"
	"testing"

	"devctl/internal/etcd/discovery/etcdtest"
	"devctl/internal/etcd/etcdmember"
	"devctl/test/poll"
)

// moveDisk gives the data of the first member to a machine with another address.
func (c *cluster) moveDisk() {
	old := c.members[0]
	old.Stop()
	c.members[0] = etcdtest.New(c.t, old.Name)
	c.members[0].DataDir = old.DataDir
	c.boot(0, false)
	c.promoting(0)
	poll.Until(c.t, "the new address", func() error {
		list, err := etcdtest.Dial(c.t, c.members[len(c.members)-1]).MemberList(c.t.Context())
		if err == nil && !strings.Contains(fmt.Sprint(list.Members), c.members[0].Peer) {
			err = fmt.Errorf("the members are %v", list.Members)
		}
		return err
	})
}

func TestSingleMemberMovesAndGrows(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	all := c.members
	c.members = all[:1]
	if err := etcdmember.Prepare(t.Context(), c.config(0, false)); !strings.Contains(fmt.Sprint(err), "snapshot restore") {
		t.Errorf("a later machine with a blank disk: %v", err)
	}
	c.found()
	put(t, etcdtest.Dial(t, all[0]), "kept")
	c.moveDisk()
	for i := 1; i < len(all); i++ {
		c.members = all[:i+1]
		c.boot(i, false)
		c.promoting(i)
		c.voters(etcdtest.Dial(t, all[0]))
	}
	c.moveDisk()
	c.voters(etcdtest.Dial(t, all[1]))
	holds(t, all[0], "kept")
}
