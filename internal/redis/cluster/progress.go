package cluster

import "time"

// progress tracks how old the copy of a replica is. Redis only reports whether the link is up. A cut link looks fine
// for a minute, and a restored link may have a lot to catch up on.
type progress struct {
	synced time.Time // the copy has everything that the primary had at this time
	last   time.Time // when the primary's offset was last read
	offset int64     // the primary's offset at that time
}

// look records the replication offsets of a linked replica and its primary, both read at the same moment.
func (p *progress) look(now time.Time, primary, replica int64) {
	switch {
	case replica >= primary:
		p.synced = now
	case replica >= p.offset && !p.last.IsZero(): // it has reached the primary's last offset
		p.synced = p.last
	}
	p.last = now
	p.offset = primary
}
