package cluster

import (
	"cmp"
	"slices"
	"time"

	"devctl/internal/redis"
)

// Keeper keeps a Redis Cluster healthy. It remembers when members were primaries, and which replicas were in sync with
// them. No member can report that later. The zero value is ready to use, by one caller at a time.
type Keeper struct {
	led    map[string]reign         // by ID of a member: when it was last seen to own slots
	fit    map[string]time.Time     // by ID of a primary: when it last served with a complete copy
	copies map[string]*progress     // by ID of a replica
	unfit  map[string]time.Duration // by ID of a primary: for how long it has not responded, or lacked data
	hidden map[string]time.Time     // by ID of a primary: since when only the other members have reached it
	looked time.Time                // time of the last observation
	asked  map[string]time.Time     // by address: when a member was last asked to take over from one that serves
	places map[string]Member        // by address: the member that had it last

	suspects redis.Suspects // the members that do not respond
}

// reign is when a member last owned slots.
type reign struct {
	seen  time.Time // time of the last observation
	run   string    // ID of the member's process at that time
	epoch uint64    // of its claim
}

// staleTime is how long after its start a member may claim slots that a replica is just taking over.
const staleTime = 5 * time.Second

// mayBeOver reports whether a member only has the claim of this reign from its files. If it loses that claim, it has
// neither been elected nor handed over.
func (r reign) mayBeOver(o observation) bool {
	return r.run != o.run && r.epoch == o.self.epoch && o.uptime < staleTime
}

// note records which members own slots. If the cluster is older than the keeper, every member counts as a recent owner.
func (k *Keeper) note(p *picture, now time.Time) {
	first := k.led == nil
	if first {
		k.led = map[string]reign{}
	}
	for id, m := range p.byID {
		o := p.seen[m.Address]
		if last, known := k.led[id]; known && last.mayBeOver(o) {
			continue
		}
		if o.owns() || first && p.formed {
			k.led[id] = reign{now, o.run, o.self.epoch}
		}
	}
}

// longestLook is the maximum time between two observations of a controller that works as it should.
const longestLook = 15 * time.Second

// longestGap is the time without an observation after which a keeper forgets for how long a primary was unfit. Another controller may
// have led meanwhile, or none.
const longestGap = time.Minute

// recall records which primaries are fit and which replicas are in sync. It returns what is known about the others.
func (k *Keeper) recall(p *picture, now time.Time) past {
	if k.copies == nil || now.Sub(k.looked) > longestLook { // a replica may have fallen behind meanwhile
		k.copies = map[string]*progress{}
		k.fit = map[string]time.Time{}
		k.hidden = map[string]time.Time{}
	}
	if now.Sub(k.looked) > longestGap {
		k.unfit = nil
	}

	// A controller that was stopped itself must not count that time against the members.
	passed := min(now.Sub(k.looked), longestLook)
	out := past{missed: map[string]time.Duration{}, behind: map[string]time.Duration{}}
	for shard := 1; shard <= p.shards(); shard++ {
		owner, ok := p.primaryOf(shard)
		if !ok {
			continue
		}

		if owner.alive && p.seen[owner.address].open {
			k.fit[owner.id] = now
		} else {
			out.missed[owner.id] = 0
			if before, known := k.unfit[owner.id]; known {
				out.missed[owner.id] = before + passed
			}
		}
		if k.servesUnseen(p, owner.id, now) { // its outage has yet to begin, and nobody knows which replicas follow it
			out.missed[owner.id] = 0
			delete(k.fit, owner.id)
		}

		for _, member := range p.followers(owner.id) {
			replica := p.seen[member.Address]
			if k.copies[replica.self.id] == nil {
				k.copies[replica.self.id] = &progress{}
			}
			tracked := k.copies[replica.self.id]
			if owner.alive && replica.linkUp {
				tracked.look(now, p.seen[owner.address].offset, replica.offset)
			}
			if last, known := k.fit[owner.id]; known && !tracked.synced.IsZero() {
				out.behind[replica.self.id] = max(0, last.Sub(tracked.synced))
			}
		}
	}

	k.unfit = out.missed
	k.looked = now
	return out
}

// servesUnseen reports whether other primaries still reach one that has long been silent for the controller. They would have noticed
// a failure by now, so it may take writes.
func (k *Keeper) servesUnseen(p *picture, id string, now time.Time) bool {
	if _, answers := p.byID[id]; answers || p.vanished(id) || p.missedByAll(id) || redis.RunsScript(p.silent[p.addressOf(id)]) {
		delete(k.hidden, id)
		return false
	}
	k.hidden[id] = cmp.Or(k.hidden[id], now)
	return now.Sub(k.hidden[id]) > max(seconds(p.spec.MaxLag), 2*p.nodeTimeout())
}

// due removes the takeovers from steps for which it is too early:
//
//   - A member that has just handed over its slots is about to stop. It must not get them back before that.
//   - A replica that was elected less than two node timeouts ago would count the old votes (clusterHandleSlaveFailover
//     in cluster.c of Redis 7.0). No member would follow it.
//   - A replica that was asked a moment ago is still taking over. If it were asked again, it would start from scratch,
//     and clients cannot write meanwhile.
func (k *Keeper) due(p *picture, steps []step, now time.Time) []step {
	timeout := p.nodeTimeout()
	stops := 8 * timeout
	votes := max(2*timeout, 2*time.Second) + timeout/2
	return slices.DeleteFunc(slices.Clone(steps), func(s step) bool {
		if s.command[1] != "FAILOVER" || slices.Contains(s.command, "TAKEOVER") {
			return false
		}
		o := p.seen[s.address]
		last, known := k.led[o.self.id]
		rest := votes
		forced := slices.Contains(s.command, "FORCE")
		if o.run == last.run && !forced {
			rest = stops
		}
		if known && now.Sub(last.seen) < rest || !forced && now.Sub(k.asked[s.address]) < yieldAgain {
			return true
		}
		if k.asked == nil {
			k.asked = map[string]time.Time{}
		}
		k.asked[s.address] = now
		return false
	})
}
