// Package jsongateway serves the part of etcd's JSON API that Patroni uses, on one node. etcd's own gateway cannot be used with the
// certificates of nodes.
//
// The bridge has the rights of its node. So each client logs in, and only reaches the keys with its prefix.
package jsongateway

import (
	"context"
	"crypto/subtle"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"go.etcd.io/etcd/api/v3/version"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"devctl/internal/etcd/discovery"
)

// maxRequest is the size of the largest request, in bytes.
const maxRequest = 256 << 10

// Account is what a client logs in with, and what it may use.
type Account struct {
	Name     string `json:"name"`
	Password string `json:"password"`
	Prefix   string `json:"prefix"`
	Member   string `json:"-"` // its name for Patroni
}

// token needs no state, so it stays valid when the bridge restarts.
func (a Account) token() string { return a.Name + ":" + a.Password }

// Accounts returns the account with a name, which any client may have sent.
type Accounts func(name string) (Account, bool)

func (find Accounts) owner(token string) (Account, bool) {
	name, _, _ := strings.Cut(token, ":")
	a, found := find(name)
	return a, found && subtle.ConstantTimeCompare([]byte(token), []byte(a.token())) == 1
}

type bridge struct {
	members  *clientv3.Client
	accounts Accounts
	voters   VoterCheck
}

// New returns a bridge to the members of a client. It passes no headers on: etcd would take some of them for another identity.
func New(members *clientv3.Client, accounts Accounts, voters VoterCheck) http.Handler {
	b := bridge{members: members, accounts: accounts, voters: voters}
	conn := members.ActiveConnection()
	kv, leases := pb.NewKVClient(conn), pb.NewLeaseClient(conn)
	mux := http.NewServeMux()
	mux.HandleFunc("GET /version", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"etcdserver":%[1]q,"etcdcluster":%[1]q}`, version.Version)
	})
	mux.HandleFunc("POST /v3/cluster/member/list", func(w http.ResponseWriter, r *http.Request) { // clients only reach the bridge
		fmt.Fprintln(w, encode(&pb.MemberListResponse{Members: []*pb.Member{{ClientURLs: []string{"http://" + r.Host}}}}))
	})
	mux.Handle("POST /v3/auth/authenticate", handler(b.authenticate))
	mux.Handle("POST /v3/kv/range", b.unary(kv.Range))
	mux.Handle("POST /v3/kv/put", b.unary(kv.Put))
	mux.Handle("POST /v3/kv/deleterange", b.unary(kv.DeleteRange))
	mux.Handle("POST /v3/kv/txn", handler(b.txn))
	mux.Handle("POST /v3/lease/grant", b.unary(leases.LeaseGrant))
	mux.Handle("POST /v3/lease/keepalive", handler(b.keepAlive))
	mux.Handle("POST /v3/watch", handler(b.watch))
	return http.MaxBytesHandler(mux, maxRequest)
}

// handler serves a call, which fails at once at a member without a leader.
func handler(serve func(http.ResponseWriter, *http.Request) error) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if err := serve(w, r.WithContext(clientv3.WithRequireLeader(r.Context()))); err != nil {
			fail(w, err)
		}
	}
}

func (b bridge) authenticate(w http.ResponseWriter, r *http.Request) error {
	var req pb.AuthenticateRequest
	if err := decode(r, &req); err != nil {
		return err
	}
	a, known := b.accounts.owner(Account{Name: req.Name, Password: req.Password}.token())
	if !known {
		return rpctypes.ErrGRPCAuthFailed
	}
	fmt.Fprintln(w, encode(&pb.AuthenticateResponse{Token: a.token()}))
	return nil
}

// admit reads a request, and returns its sender. It refuses the request unless the sender may use all its keys.
func (b bridge) admit(r *http.Request, req proto.Message) (Account, error) {
	a, known := b.accounts.owner(r.Header.Get("Authorization"))
	if !known {
		return Account{}, rpctypes.ErrGRPCInvalidAuthToken
	}
	if err := decode(r, req); err != nil {
		return Account{}, err
	}
	if !within(a.Prefix, req) {
		return Account{}, rpctypes.ErrGRPCPermissionDenied
	}
	return a, nil
}

// message is a pointer to a request.
type message[T any] interface {
	*T
	proto.Message
}

// unary serves a call with one answer.
func (b bridge) unary[T any, Request message[T], Answer proto.Message](call func(context.Context, Request, ...grpc.CallOption) (Answer, error)) http.HandlerFunc {
	return handler(func(w http.ResponseWriter, r *http.Request) error {
		req := Request(new(T))
		if _, err := b.admit(r, req); err != nil {
			return err
		}
		requireFresh(req)
		answer, err := call(r.Context(), req)
		if err == nil {
			fmt.Fprintln(w, encode(answer))
		}
		return err
	})
}

func (b bridge) keepAlive(w http.ResponseWriter, r *http.Request) error {
	var req pb.LeaseKeepAliveRequest
	if _, err := b.admit(r, &req); err != nil {
		return err
	}
	answer, err := discovery.RenewLease(r.Context(), b.members, clientv3.LeaseID(req.ID))
	if err == nil {
		relay(w, answer)
	}
	return err
}

func (b bridge) watch(w http.ResponseWriter, r *http.Request) error {
	var req pb.WatchRequest
	account, err := b.admit(r, &req)
	if err != nil {
		return err
	}

	stream, err := pb.NewWatchClient(b.members.ActiveConnection()).Watch(r.Context())
	if err != nil {
		return err
	}
	_ = stream.Send(&req) // a failure ends the stream

	answers := make(chan *pb.WatchResponse)
	go func() {
		defer close(answers)
		for answer, err := stream.Recv(); err == nil; answer, err = stream.Recv() {
			answers <- answer
		}
	}()

	filter := switchoverFilter{Account: account}
	filter.pass(answers, func(answer *pb.WatchResponse) { relay(w, answer) })
	return nil
}

// relay passes an answer of a stream on.
func relay(w http.ResponseWriter, answer proto.Message) {
	fmt.Fprintf(w, "{\"result\":%s}\n", encode(answer))
	_ = http.NewResponseController(w).Flush() // if the client is gone, its request ends the stream
}

func decode(r *http.Request, into proto.Message) error {
	text, err := io.ReadAll(r.Body)
	if err == nil {
		err = protojson.UnmarshalOptions{DiscardUnknown: true}.Unmarshal(text, into)
	}
	if err != nil {
		return status.Error(codes.InvalidArgument, err.Error())
	}
	return nil
}

func encode(m proto.Message) string {
	text, _ := protojson.MarshalOptions{UseProtoNames: true}.Marshal(m) // etcd's messages are plain data
	return string(text)
}

// fail sends an error. Unlike etcd's gateway, it uses the same form for streams. Patroni would not recognize the other one as a
// member that is unavailable, and would demote a healthy primary.
func fail(w http.ResponseWriter, err error) {
	s := status.Convert(err)
	code := s.Code()
	if code == codes.Unknown || code == codes.Canceled || code == codes.Internal { // the connection broke
		code = codes.Unavailable
	}
	w.WriteHeader(http.StatusBadRequest)
	_ = json.NewEncoder(w).Encode(struct { // the client may be gone
		Error string `json:"error"`
		Code  uint32 `json:"code"`
	}{s.Message(), uint32(code)})
}
