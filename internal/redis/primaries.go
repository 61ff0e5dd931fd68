package redis

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
)

// Primary is a server that takes writes, as clients see it.
type Primary struct {
	Address string // host:port
	Slot    int    // one of its own
	Info    Fields
}

// Primaries returns those of the cluster at entry, or the single server there. The arguments are as for Ask.
func Primaries(ctx context.Context, entry string, creds Credentials, encryption *tls.Config) ([]Primary, error) {
	info := func(address string) (Fields, error) {
		reply, err := Ask(ctx, address, creds, encryption, "INFO")
		return ParseInfo(Text(reply)), err
	}
	first, err := info(entry)
	if err != nil {
		return nil, err
	}
	if first.Number("cluster_enabled") == 0 {
		return []Primary{{Address: entry, Info: first}}, nil
	}
	reply, err := Ask(ctx, entry, creds, encryption, "CLUSTER", "SLOTS")
	if err != nil {
		return nil, err
	}
	all := slotOwners(reply)
	if len(all) == 0 {
		return nil, errors.New("no member of the cluster has slots")
	}
	for i, p := range all {
		if all[i].Info, err = info(p.Address); err != nil {
			return nil, fmt.Errorf("ask the primary at %s: %w", p.Address, err)
		}
	}
	return all, nil
}

// slotOwners reads the answer to CLUSTER SLOTS. Each range is: first slot, last slot, [host, port, …] of the primary, replicas.
func slotOwners(reply any) (all []Primary) {
	ranges, _ := reply.([]any)
	for _, r := range ranges {
		fields, _ := r.([]any)
		if len(fields) < 3 {
			continue
		}
		owner, _ := fields[2].([]any)
		slot, err := strconv.Atoi(Text(fields[0]))
		if len(owner) < 2 || err != nil {
			continue
		}
		address := net.JoinHostPort(Text(owner[0]), Text(owner[1]))
		if !slices.ContainsFunc(all, func(p Primary) bool { return p.Address == address }) {
			all = append(all, Primary{Address: address, Slot: slot})
		}
	}
	return all
}
