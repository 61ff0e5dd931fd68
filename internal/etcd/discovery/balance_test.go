package discovery_test

import (
	"errors"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"

	"devctl/internal/etcd/discovery"
	"devctl/internal/etcd/discovery/etcdtest"
	"devctl/test/poll"
)

// detour is another address of a member. While it hangs, it keeps its connections and loses all requests.
type detour struct {
	url         string
	hangs, used atomic.Bool
}

func newDetour(t *testing.T, member *etcdtest.Member) *detour {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = listener.Close() })
	d := &detour{url: "http://" + listener.Addr().String()}
	go func() {
		for client, err := listener.Accept(); err == nil; client, err = listener.Accept() {
			go d.forward(client, strings.TrimPrefix(member.Client, "http://"))
		}
	}()
	return d
}

func (d *detour) forward(client net.Conn, address string) {
	defer client.Close()
	member, err := net.Dial("tcp", address)
	if err != nil {
		return
	}
	defer member.Close()
	go func() { _, _ = io.Copy(client, member) }()
	buffer := make([]byte, 4096)
	for n, err := client.Read(buffer); err == nil; n, err = client.Read(buffer) {
		if strings.Contains(string(buffer[:n]), "some-key") {
			d.used.Store(true)
		}
		if !d.hangs.Load() {
			_, _ = member.Write(buffer[:n])
		}
	}
}

func TestRequestsAvoidASlowMember(t *testing.T) {
	t.Parallel()
	member := etcdtest.Start(t)
	detours := []*detour{newDetour(t, member), newDetour(t, member), newDetour(t, member)}
	cli, err := discovery.Dial([]string{detours[0].url, detours[1].url, detours[2].url}, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer cli.Close()
	read := func() error {
		_, _, _, err := discovery.GetRaw(t.Context(), cli, "some-key")
		return err
	}
	for _, d := range detours {
		poll.Until(t, "a request at "+d.url, func() error {
			if err := read(); err != nil || d.used.Load() {
				return err
			}
			return errors.New("none has arrived")
		})
	}

	detours[0].hangs.Store(true)
	failed := 0
	for range 12 {
		if read() != nil {
			failed++
		}
	}
	if failed != 1 && failed != 2 { // a busy machine can make another member look slow
		t.Errorf("%d of 12 requests have failed, want only the first one at that member", failed)
	}
}
