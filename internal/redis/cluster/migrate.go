package cluster

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha1"
	_ "embed"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/redis"
)

//go:embed migrate.lua
var migrateScript string

// migrateHash is the name of the script in Redis.
var migrateHash = fmt.Sprintf("%x", sha1.Sum([]byte(migrateScript)))

const (
	// roundBytes is how much data moves before the replicas must confirm it.
	roundBytes = 4 << 20
	// confirmTime is how many milliseconds they have for that.
	confirmTime = "2000"
	// holdTime is how many milliseconds writes wait after a transfer, if the mover dies at that moment.
	holdTime = "1000"
)

// slotTags has a number for each slot that belongs to it as a key.
var slotTags = sync.OnceValue(func() []int {
	tags := make([]int, redis.SlotCount)
	for tag, missing := 1, redis.SlotCount; missing > 0; tag++ {
		if slot := redis.SlotOf([]byte(strconv.Itoa(tag))); tags[slot] == 0 {
			tags[slot] = tag
			missing--
		}
	}
	return tags
})

// noteKey returns the name of a slot's note, see migrate.lua.
func noteKey(slot int) string { return fmt.Sprintf("devctl-moving:{%d}", slotTags()[slot]) }

// migration carries out the tasks for one batch.
type migration struct {
	batch
	spec           api.RedisSpec
	source, target side
}

// side is the primary of one of the two shards.
type side struct {
	*redis.Client
	seen     observation
	peer     string          // ID of the other side
	replicas []*redis.Client // the other members of its shard that answer
}

func (s *session) migration(p *picture, b batch) migration {
	sideOf := func(shard, other int) side {
		head, _ := p.primaryOf(shard)
		out := side{Client: s.movers[head.address], seen: p.seen[head.address], peer: p.heads[other]}
		for _, m := range p.shard(shard) {
			if _, answers := p.answers(m); answers && m != head.member {
				out.replicas = append(out.replicas, s.movers[m.Address])
			}
		}
		return out
	}
	return migration{b, p.spec, sideOf(b.from, b.to), sideOf(b.to, b.from)}
}

type stage func(context.Context) error

// stages returns the parts of a task, in their order.
func (m migration) stages(t task) []stage {
	return map[task][]stage{
		taskBegin:   {m.equip, m.setFence, m.open, m.drain, m.handOff},
		taskResume:  {m.setFence, m.recover, m.open, m.equip, m.releaseAll, m.drain, m.handOff},
		taskRepair:  {m.setFence, m.recover, m.open},
		taskHandOff: {m.handOff},
		taskClose:   {m.close},
	}[t]
}

// script returns the command for a step of migrate.lua.
func (s side) script(step string, slot int, args ...any) redis.Command {
	c := redis.Command{"EVALSHA", migrateHash, "0", step, s.peer, strconv.Itoa(slot)}
	for _, arg := range args {
		c = append(c, fmt.Sprint(arg))
	}
	return c
}

// run sends commands whose replies do not matter.
func (s side) run(ctx context.Context, commands ...redis.Command) error {
	_, err := s.Do(ctx, commands...)
	return err
}

// replicated waits until the replicas have all that the primary has now.
func (s side) replicated(ctx context.Context) error {
	replies, err := s.Do(ctx, redis.Command{"PING"}, redis.Command{"WAIT", strconv.Itoa(len(s.replicas)), confirmTime}) // WAIT covers the time of the last command
	if err != nil {
		return err
	}
	if count, _ := strconv.Atoi(replies[1]); count < len(s.replicas) {
		return fmt.Errorf("%d of %d replicas of %s confirm its keys", count, len(s.replicas), s.Address())
	}
	return nil
}

func configSet(name string, value any) redis.Command {
	return redis.Command{"CONFIG", "SET", name, fmt.Sprint(value)}
}

func (r slotRange) all() (slots []int) {
	for slot := r.first; slot <= r.last; slot++ {
		slots = append(slots, slot)
	}
	return slots
}

// each returns a command for each slot.
func each(slots []int, of func(slot int) redis.Command) []redis.Command {
	return lists.Map(slots, of)
}

// equip gives a new shard the functions of the source. Any target gets the spec's memory, because members only restart after the change.
func (m migration) equip(ctx context.Context) error {
	if err := m.target.run(ctx, configSet("maxmemory", m.spec.MaxMemory)); err != nil || m.target.seen.owns() {
		return err
	}
	functions, err := m.source.Do(ctx, redis.Command{"FUNCTION", "DUMP"})
	if err != nil {
		return err
	}
	return m.target.run(ctx, redis.Command{"FUNCTION", "RESTORE", functions[0], "FLUSH"})
}

func (m migration) setFence(ctx context.Context) error {
	return tell(ctx, m.source.replicas, configSet(fenceSetting, m.fence()))
}

// tell sends a command to one member after the other.
func tell(ctx context.Context, members []*redis.Client, c redis.Command) error {
	for _, member := range members {
		if _, err := member.Do(ctx, c); err != nil {
			return err
		}
	}
	return nil
}

// open lets the source refer clients to the target for the keys that it does not have.
func (m migration) open(ctx context.Context) error {
	if err := m.target.run(ctx, m.target.script("mark", m.first, m.last, "IMPORTING")); err != nil {
		return err
	}
	return m.source.run(ctx, m.source.script("mark", m.first, m.last, "MIGRATING"))
}

// recover decides which side has the keys that were on their way. It lets a source with a fence accept writes.
func (m migration) recover(ctx context.Context) error {
	return m.repair(ctx, len(m.target.seen.self.marks) > 0, m.source.seen.fence > 0)
}

func (m migration) repair(ctx context.Context, imports, fenced bool) error {
	if !imports { // its predecessor may have taken the slots unheard, and must not get them when it is back
		if err := m.source.run(ctx, redis.Command{"CLUSTER", "BUMPEPOCH"}); err != nil {
			return err
		}
	}
	notes, err := m.source.Do(ctx, each(m.all(), func(slot int) redis.Command { return m.source.script("note", slot, noteKey(slot)) })...)
	if err != nil {
		return err
	}
	var questions []redis.Command
	for i, slot := range m.all() {
		questions = append(questions, redis.Command{"ASKING"}, m.target.script("receipt", slot, noteKey(slot), notes[i], imports, fenced))
	}
	receipts, err := m.target.Do(ctx, questions...)
	if err != nil {
		return err
	}
	repairs := each(m.all(), func(slot int) redis.Command {
		return m.source.script("recover", slot, noteKey(slot), receipts[2*(slot-m.first)+1], fenced)
	})
	if fenced { // no client may write before the repairs, and a full member refuses transactions
		repairs = slices.Concat([]redis.Command{configSet("maxmemory", 0), {"MULTI"}, configSet(fenceSetting, 0)}, repairs,
			[]redis.Command{configSet("maxmemory", m.spec.MaxMemory), {"EXEC"}})
	}
	return m.source.run(ctx, repairs...)
}

// filled returns the slots in which the source has keys.
func (m migration) filled(ctx context.Context) ([]int, error) {
	counts, err := m.source.Do(ctx, each(m.all(), func(slot int) redis.Command { return redis.Command{"CLUSTER", "COUNTKEYSINSLOT", strconv.Itoa(slot)} })...)
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(m.all(), func(slot int) bool { return counts[slot-m.first] == "0" }), nil
}

// drain moves all keys. The source gets no new ones, because it refers their clients to the target.
func (m migration) drain(ctx context.Context) error {
	todo, err := m.filled(ctx)
	if err != nil {
		return err
	}
	for len(todo) > 0 {
		var sent, again []int
		for total := 0; len(todo) > 0 && total < roundBytes; todo = todo[1:] {
			bytes, left, err := m.send(ctx, todo[0])
			if err := cmp.Or(err, context.Cause(ctx)); err != nil {
				return err
			}
			sent = append(sent, todo[0])
			total += bytes
			if left > 0 {
				again = append(again, todo[0])
			}
		}
		if err := m.release(ctx, sent); err != nil {
			return err
		}
		todo = append(again, todo...)
	}
	return nil
}

// send moves some keys of a slot. The source serves no client meanwhile, so it gives up on the target before it counts as failed itself.
// A broken transfer leaves copies on the target, which clients would find after deleting a key. So writes wait for the result, and
// after a failure the source has a fence until the repair.
func (m migration) send(ctx context.Context, slot int) (bytes, left int, err error) {
	host, port, _ := net.SplitHostPort(m.target.Address())
	creds := m.target.Credentials()
	ctx = context.WithoutCancel(ctx) // an interruption must leave no pause or fence; each step has a timeout
	replies, err := m.source.Do(ctx, m.source.script("send", slot, noteKey(slot), rand.Text(), host, port, m.spec.NodeTimeoutMS/4, creds.User, creds.Password),
		redis.Command{"CLIENT", "PAUSE", holdTime, "WRITE"})
	unpause := redis.Command{"CLIENT", "UNPAUSE"}
	if err != nil {
		failure := m.source.run(ctx, configSet(fenceSetting, m.fence()), unpause)
		if failure == nil && strings.Contains(err.Error(), "replied with error: OOM") { // nothing is on its way any longer
			failure = m.repair(ctx, true, true)
		}
		return 0, 0, errors.Join(err, failure)
	}
	_, err = fmt.Sscan(replies[0], &bytes, &left)
	return bytes, left, cmp.Or(m.source.run(ctx, unpause), err)
}

// release deletes the keys that the source has kept, once all members of the target have them.
func (m migration) release(ctx context.Context, slots []int) error {
	if err := m.target.replicated(ctx); err != nil {
		return err
	}
	if err := m.source.run(ctx, each(slots, func(slot int) redis.Command { return m.source.script("release", slot, noteKey(slot)) })...); err != nil {
		return err
	}
	return m.source.replicated(ctx)
}

func (m migration) releaseAll(ctx context.Context) error { return m.release(ctx, m.all()) }

// handOff gives the slots to the target. Of two members that claim a slot, the one with the lower epoch deletes its keys.
func (m migration) handOff(ctx context.Context) error {
	if left, err := m.filled(ctx); err != nil || len(left) > 0 {
		return cmp.Or(err, errors.New("the source still has keys"))
	}
	info := redis.Command{"CLUSTER", "INFO"}
	target, err := m.target.Do(ctx, redis.Command{"CLUSTER", "BUMPEPOCH"}, info)
	if err != nil {
		return err
	}
	source, err := m.source.Do(ctx, info)
	if err != nil {
		return err
	}
	if redis.ParseInfo(target[1]).Number("cluster_my_epoch") <= redis.ParseInfo(source[0]).Number("cluster_my_epoch") {
		return errors.New("the target does not know the current epoch yet")
	}
	return m.target.run(ctx, m.target.script("take", m.first, m.last))
}

// close deletes the notes, the marks and the fence.
func (m migration) close(ctx context.Context) error {
	notes := each(m.all(), func(slot int) redis.Command { return redis.Command{"UNLINK", noteKey(slot)} })
	notes = append(notes, each(m.all(), func(slot int) redis.Command { return redis.Command{"UNLINK", noteKey(slot) + "+"} })...)
	if err := m.target.run(ctx, append(notes, m.target.script("mark", m.first, m.last, "STABLE"))...); err != nil {
		return err
	}
	lift := configSet(fenceSetting, 0)
	if err := m.source.run(ctx, m.source.script("mark", m.first, m.last, "STABLE"), lift); err != nil {
		return err
	}
	return tell(ctx, m.source.replicas, lift)
}
