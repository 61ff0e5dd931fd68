package discovery

import (
	"context"
	"sync"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
)

// Probes asks single etcd members for their status. It keeps a connection to each member that has answered. etcd's own client
// opens a new one for each question, and its TLS handshake costs much more than the answer. The zero value is ready to use.
type Probes struct {
	idle sync.Map // *grpc.ClientConn by URL
}

// Status asks the member at url, with the settings of cli. It waits for a connection until ctx ends.
func (p *Probes) Status(ctx context.Context, cli *clientv3.Client, url string) (*pb.StatusResponse, error) {
	if conn, found := p.idle.LoadAndDelete(url); found {
		if st, err := p.ask(ctx, url, conn.(*grpc.ClientConn)); err == nil {
			return st, nil
		} // the member may have restarted
	}
	conn, err := cli.Dial(url)
	if err != nil {
		return nil, err
	}
	return p.ask(ctx, url, conn, grpc.WaitForReady(true))
}

// ask uses the connection, and then keeps or closes it.
func (p *Probes) ask(ctx context.Context, url string, conn *grpc.ClientConn, opts ...grpc.CallOption) (*pb.StatusResponse, error) {
	st, err := pb.NewMaintenanceClient(conn).Status(ctx, &pb.StatusRequest{}, opts...)
	if err != nil {
		_ = conn.Close()
	} else if _, second := p.idle.LoadOrStore(url, conn); second {
		_ = conn.Close()
	}
	return st, err
}

// Close closes the connections.
func (p *Probes) Close() {
	for _, conn := range p.idle.Range {
		_ = conn.(*grpc.ClientConn).Close()
	}
}
