package scan

import (
	"context"
	"fmt"

	"devctl/internal/backup/rdb"
)

// streamPage is how many entries of a stream are read together.
const streamPage = 5000

// streamCommand returns all groups of a stream. count limits its entries, and each list of pending ones.
func streamCommand(key string, count int64) []any {
	return []any{"XINFO", "STREAM", key, "FULL", "COUNT", count}
}

// encodeStream returns the payload for the reply to streamCommand. It reads what that lacks.
func (r *keyReader) encodeStream(ctx context.Context, key string, reply any) ([]byte, error) {
	var p parser
	info := p.fields(reply)
	for count := int64(streamPage); p.mostPending(info) > count; {
		count = 2 * p.mostPending(info) // more may be pending by now
		reply, err := r.client.Do(ctx, streamCommand(key, count)...).Result()
		if err != nil {
			return nil, fmt.Errorf("XINFO: %w", err)
		}
		info = p.fields(reply)
	}

	stream := p.stream(info)
	for page := p.entries(info["entries"]); p.err == nil; {
		stream.Append(page)
		if len(page) < streamPage || page[len(page)-1].ID == stream.Last {
			break
		}

		last := page[len(page)-1].ID
		after := fmt.Sprintf("(%d-%d", last.Time, last.Sequence)
		reply, err := r.client.Do(ctx, "XRANGE", key, after, info["last-generated-id"], "COUNT", streamPage).Result()
		if err != nil {
			return nil, fmt.Errorf("XRANGE: %w", err)
		}
		page = p.entries(reply)
	}
	return stream.Payload(), p.err
}

// mostPending returns the length of the longest list of pending entries.
func (p *parser) mostPending(info map[string]any) (most int64) {
	for _, group := range p.list(info["groups"]) {
		most = max(most, p.number(p.fields(group)["pel-count"]))
	}
	return most
}

func (p *parser) entries(v any) (all []rdb.StreamEntry) {
	for _, element := range p.list(v) {
		entry := p.tuple(element, 2)
		all = append(all, rdb.StreamEntry{ID: p.id(entry[0]), Pairs: p.pairs(entry[1])})
	}
	return all
}

// stream returns a stream without its entries.
func (p *parser) stream(info map[string]any) *rdb.Stream {
	stream := &rdb.Stream{Last: p.id(info["last-generated-id"]), Added: p.number(info["length"])}
	if added, found := info["entries-added"]; found { // since Redis 7.0
		stream.Added = p.number(added)
		stream.LastDeleted = p.id(info["max-deleted-entry-id"])
	}
	for _, group := range p.list(info["groups"]) {
		stream.Groups = append(stream.Groups, p.group(p.fields(group)))
	}
	return stream
}

func (p *parser) group(info map[string]any) rdb.Group {
	group := rdb.Group{Name: p.text(info["name"]), LastDelivered: p.id(info["last-delivered-id"]), EntriesRead: -1}
	if read, known := info["entries-read"].(int64); known {
		group.EntriesRead = read
	}

	consumers := map[string]int{} // their indexes
	for i, consumer := range p.list(info["consumers"]) {
		fields := p.fields(consumer)
		name := p.text(fields["name"])
		consumers[name] = i
		group.Consumers = append(group.Consumers, rdb.Consumer{Name: name, Seen: p.number(fields["seen-time"])})
	}

	for _, element := range p.list(info["pending"]) {
		pending := p.tuple(element, 4)
		owner := p.text(pending[1])
		at, found := consumers[owner]
		if !found { // after XNACK of Redis 8.8, it has no owner; other consumers can still claim it
			at = len(group.Consumers)
			consumers[owner] = at
			group.Consumers = append(group.Consumers, rdb.Consumer{Name: owner})
		}
		delivery := rdb.Delivery{ID: p.id(pending[0]), Time: p.number(pending[2]), Count: p.number(pending[3])}
		group.Consumers[at].Pending = append(group.Consumers[at].Pending, delivery)
	}
	return group
}
