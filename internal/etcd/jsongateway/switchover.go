package jsongateway

import (
	"encoding/json"
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
)

// Patroni's keys below an account's prefix.
const (
	LeaderKey     = "leader"
	switchoverKey = "failover"
)

// maxVacancy is how long the chosen member may take to get the lock before the others learn that it is free.
const maxVacancy = 500 * time.Millisecond

// switchoverFilter lets the lock seem to pass directly to the member that a switchover has chosen. Another member that
// saw it free would sleep for two seconds, and the new primary's commits would wait for that replica. A client that
// polls can miss the same moment, so Patroni does not rely on it.
type switchoverFilter struct {
	Account
	candidate string // of the requested switchover

	delayed []*pb.WatchResponse // the first one frees the lock
	timeout <-chan time.Time    // of the delay
}

// pass gives the answers of a watch to send, in their order, until they end.
func (f *switchoverFilter) pass(answers <-chan *pb.WatchResponse, send func(*pb.WatchResponse)) {
	for {
		select {
		case answer, open := <-answers:
			if !open {
				return // the client reads all keys again
			}
			if f.delays(answer) {
				continue
			}
		case <-f.timeout:
		}

		for _, answer := range f.delayed {
			send(answer)
		}
		f.delayed = nil
		f.timeout = nil
	}
}

// delays queues an answer, and reports whether the queue must wait for the lock's next owner.
func (f *switchoverFilter) delays(answer *pb.WatchResponse) bool {
	f.delayed = append(f.delayed, answer)

	for _, event := range answer.Events {
		switch key := string(event.Kv.Key); {
		case key == f.Prefix+switchoverKey:
			f.candidate = candidateIn(event.Kv.Value)
		case f.freesLock(event) && f.candidate != "" && f.candidate != f.Member:
			f.timeout = time.After(maxVacancy)
		case key == f.Prefix+LeaderKey && f.timeout != nil:
			f.delayed[0].Events = slices.DeleteFunc(slices.Clone(f.delayed[0].Events), f.freesLock)
			f.timeout = nil
		}
	}
	return f.timeout != nil
}

func (f *switchoverFilter) freesLock(event *mvccpb.Event) bool {
	return event.Type == mvccpb.DELETE && string(event.Kv.Key) == f.Prefix+LeaderKey
}

// candidateIn returns "" for a deleted request, and for one that lets any member take over.
func candidateIn(request []byte) string {
	var fields struct{ Member string }
	_ = json.Unmarshal(request, &fields)
	return fields.Member
}
