package jsongateway

import (
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"
)

// requireFresh makes the reads of a request linearizable. Patroni refills its cache with a serializable one, so a member
// that lags could show it a primary that the controllers have already fenced.
func requireFresh(req proto.Message) {
	switch req := req.(type) {
	case *pb.RangeRequest:
		req.Serializable = false
	case *pb.TxnRequest:
		for _, op := range slices.Concat(req.GetSuccess(), req.GetFailure()) {
			requireFresh(requestOf(op))
		}
	}
}
