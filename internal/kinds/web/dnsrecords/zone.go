package dnsrecords

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/libdns/libdns"

	"devctl/internal/base/lists"
)

const (
	ttl           = time.Minute // the shortest that Cloudflare allows
	updateTimeout = time.Minute
)

type provider interface {
	libdns.RecordGetter
	libdns.RecordAppender
	libdns.RecordDeleter
}

// proxyKeeper is a provider whose records can put a host behind its own proxy.
type proxyKeeper interface {
	// keepProxy turns the proxy on for all A records of a host, if one of them has it.
	keepProxy(ctx context.Context, zone, host string) error
}

// Zone is a DNS zone, in which a stack only changes its own records.
type Zone struct {
	provider provider
	name     string
	owner    owner
	own      []string // the stack's addresses, also those that do not answer
}

// entry is what a zone says about a host.
type entry struct {
	addresses []string
	ipv6      []string
	aliases   []string
	owners    []owner
}

// checkIPv6 names the AAAA records of a host. Browsers and ACME servers prefer them, and a stack only serves IPv4.
func (e entry) checkIPv6(host string) error {
	if len(e.ipv6) == 0 {
		return nil
	}
	const text = "%s leads to %s with IPv6, where this stack does not answer: delete its AAAA records"
	return fmt.Errorf(text, host, strings.Join(slices.Sorted(slices.Values(e.ipv6)), ", "))
}

// Clear deletes the stack's records.
func (z Zone) Clear(ctx context.Context) error { return z.point(ctx, nil, nil) }

// point leads the hosts to the addresses, and deletes the records of the stack's former hosts.
func (z Zone) point(ctx context.Context, hosts, addresses []string) error {
	ctx, cancel := context.WithTimeout(ctx, updateTimeout)
	defer cancel()
	entries, err := z.read(ctx)
	if err != nil {
		return fmt.Errorf("read the zone %s: %w", z.name, err)
	}
	var errs []error
	for _, host := range hosts {
		errs = append(errs, z.claim(ctx, host, entries[host], addresses), entries[host].checkIPv6(host))
		delete(entries, host)
	}
	for _, host := range slices.Sorted(maps.Keys(entries)) {
		errs = append(errs, z.release(ctx, host, entries[host]))
	}
	return errors.Join(errs...)
}

func (z Zone) read(ctx context.Context) (map[string]entry, error) {
	all, err := z.provider.GetRecords(ctx, z.name+".")
	entries := map[string]entry{}
	for _, record := range all {
		rr := record.RR()
		name := strings.ToLower(libdns.AbsoluteName(rr.Name, z.name+"."))
		host, isMark := markedBy(strings.TrimSuffix(name, "."))
		e := entries[host]
		switch o, namesOwner := parseOwner(rr.Data); {
		case isMark && namesOwner:
			e.owners = append(e.owners, o)
		case !isMark && rr.Type == "A":
			e.addresses = append(e.addresses, rr.Data)
		case !isMark && rr.Type == "AAAA":
			e.ipv6 = append(e.ipv6, rr.Data)
		case !isMark && rr.Type == "CNAME":
			e.aliases = append(e.aliases, rr.Data)
		}
		entries[host] = e
	}
	return entries, err
}

// claim leads a host to the addresses, unless it belongs to another stack or server. It adds before it deletes, so the
// host always has an address.
func (z Zone) claim(ctx context.Context, host string, now entry, addresses []string) error {
	foreign := now.aliases
	if !slices.ContainsFunc(now.owners, z.owner.succeeds) {
		foreign = slices.Concat(foreign, lists.Without(now.addresses, z.own))
	}
	if len(foreign) > 0 {
		slices.Sort(foreign)
		const text = "%s leads to %s, which is not this stack: delete that record, and the stack creates its own"
		return fmt.Errorf(text, host, strings.Join(foreign, ", "))
	}
	owners := []owner{z.owner}
	missing := z.records(host, lists.Without(owners, now.owners), lists.Without(addresses, now.addresses))
	if len(missing) > 0 {
		if _, err := z.provider.AppendRecords(ctx, z.name+".", missing); err != nil {
			return fmt.Errorf("add records of %s: %w", host, err)
		}
	}
	surplus := lists.Without(now.addresses, addresses)
	if keeper, hasProxy := z.provider.(proxyKeeper); hasProxy && len(missing)+len(surplus) > 0 {
		if err := keeper.keepProxy(ctx, z.name, host); err != nil {
			return fmt.Errorf("keep the proxy in front of %s: %w", host, err)
		}
	}
	return z.delete(ctx, host, lists.Without(now.owners, owners), surplus)
}

// release deletes the stack's records of a host. The stack of another project may have the same name, but not the same
// addresses.
func (z Zone) release(ctx context.Context, host string, now entry) error {
	owners := lists.Filter(now.owners, func(o owner) bool { return o.stack == z.owner.stack })
	own := lists.Filter(now.addresses, func(address string) bool { return slices.Contains(z.own, address) })
	leadsElsewhere := len(own) == 0 && len(now.addresses) > 0
	if len(owners) == 0 || leadsElsewhere {
		return nil
	}
	return z.delete(ctx, host, owners, now.addresses)
}

func (z Zone) delete(ctx context.Context, host string, owners []owner, addresses []string) error {
	surplus := z.records(host, owners, addresses)
	if len(surplus) == 0 {
		return nil
	}
	slices.Reverse(surplus) // after an interruption, the remaining addresses still have their owner
	if _, err := z.provider.DeleteRecords(ctx, z.name+".", surplus); err != nil {
		return fmt.Errorf("delete records of %s: %w", host, err)
	}
	return nil
}

// records returns those of the owners, and then those of the addresses.
func (z Zone) records(host string, owners []owner, addresses []string) (out []libdns.Record) {
	for _, o := range owners {
		out = append(out, libdns.TXT{Name: libdns.RelativeName(markOf(host), z.name), TTL: ttl, Text: o.String()})
	}
	for _, address := range addresses {
		out = append(out, libdns.RR{Name: libdns.RelativeName(host, z.name), TTL: ttl, Type: "A", Data: address})
	}
	return out
}
