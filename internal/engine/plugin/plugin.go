// Package plugin serves Pulumi providers in this process, so that Pulumi does not have to download plugins.
package plugin

import (
	"context"
	"fmt"

	p "github.com/pulumi/pulumi-go-provider"
	"github.com/pulumi/pulumi/sdk/v3/go/common/util/rpcutil"
	rpc "github.com/pulumi/pulumi/sdk/v3/proto/go"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/types/known/emptypb"
)

// Serve serves the provider of the named package on a port of 127.0.0.1 until ctx ends. version looks like 1.0.0. It
// returns as soon as it listens. Pulumi finds the provider through PULUMI_DEBUG_PROVIDERS=NAME:PORT. When ctx ends, all
// calls are cancelled. done is closed after they have returned.
func Serve(ctx context.Context, name, version string, provider p.Provider) (port int, done <-chan struct{}, err error) {
	server, err := p.RawServer(name, version, provider)(nil)
	if err != nil {
		return 0, nil, fmt.Errorf("serve provider %s: %w", name, err)
	}
	stop, ended := make(chan bool), make(chan struct{})
	handle, err := rpcutil.ServeWithOptions(rpcutil.ServeOptions{
		Cancel:  stop,
		Options: []grpc.ServerOption{grpc.UnaryInterceptor(until(ctx))},
		Init: func(s *grpc.Server) error {
			rpc.RegisterResourceProviderServer(s, server)
			return nil
		},
	})
	if err != nil {
		return 0, nil, fmt.Errorf("serve provider %s: %w", name, err)
	}
	go func() {
		defer close(ended)
		select {
		case <-ctx.Done():
			close(stop)
			<-handle.Done
		case <-handle.Done:
		}
	}()
	return handle.Port, ended, nil
}

// until cancels calls when ctx ends. It ignores the engine's Cancel call, which comes at the first interrupt and at the
// end of every run. Providers would then cancel all current and later calls. Here current work finishes, and the next
// run can use the same provider.
func until(ctx context.Context) grpc.UnaryServerInterceptor {
	return func(call context.Context, req any, info *grpc.UnaryServerInfo, handler grpc.UnaryHandler) (any, error) {
		if info.FullMethod == rpc.ResourceProvider_Cancel_FullMethodName {
			return &emptypb.Empty{}, nil
		}
		call, cancel := context.WithCancel(call)
		defer cancel()
		defer context.AfterFunc(ctx, cancel)()
		return handler(call, req)
	}
}
