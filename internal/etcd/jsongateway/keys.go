package jsongateway

import (
	"slices"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/protobuf/proto"
)

// within reports whether a request only names keys with the prefix.
func within(prefix string, req proto.Message) bool {
	has := func(key, end []byte) bool {
		// An end that is not after its key can stand for all later keys.
		bounded := len(end) == 0 || string(end) > string(key) && string(end) <= clientv3.GetPrefixRangeEnd(prefix)
		return strings.HasPrefix(string(key), prefix) && bounded
	}
	switch req := req.(type) {
	case *pb.LeaseGrantRequest, *pb.LeaseKeepAliveRequest:
		return true
	case *pb.RangeRequest:
		return has(req.GetKey(), req.GetRangeEnd())
	case *pb.PutRequest:
		return has(req.GetKey(), nil)
	case *pb.DeleteRangeRequest:
		return has(req.GetKey(), req.GetRangeEnd())
	case *pb.WatchRequest:
		return has(req.GetCreateRequest().GetKey(), req.GetCreateRequest().GetRangeEnd())
	case *pb.TxnRequest:
		return !slices.ContainsFunc(req.GetCompare(), func(c *pb.Compare) bool { return !has(c.GetKey(), c.GetRangeEnd()) }) &&
			!slices.ContainsFunc(slices.Concat(req.GetSuccess(), req.GetFailure()), func(op *pb.RequestOp) bool { return !within(prefix, requestOf(op)) })
	}
	return false
}

func requestOf(op *pb.RequestOp) proto.Message {
	switch req := op.GetRequest().(type) {
	case *pb.RequestOp_RequestRange:
		return req.RequestRange
	case *pb.RequestOp_RequestPut:
		return req.RequestPut
	case *pb.RequestOp_RequestDeleteRange:
		return req.RequestDeleteRange
	case *pb.RequestOp_RequestTxn:
		return req.RequestTxn
	}
	return nil
}
