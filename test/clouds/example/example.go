// Package example has what tests need to run examples/pulumi with Pulumi's own CLI.
package example

import (
	"cmp"
	"context"
	_ "embed"
	"encoding/json"
	"fmt"
	"net"
	"os/exec"
	"slices"
	"strconv"
	"testing"

	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"
	rpc "github.com/pulumi/pulumi/sdk/v3/proto/go"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/types/known/emptypb"
)

// Types are the example's own types of resources, with the inputs that it sets. See fakeprovider.Options.
//
//go:embed types.json
var Types []byte

// ServeLanguage takes the place of pulumi-language-go, and returns the address for Pulumi's flag --client. For each run,
// it starts a command in the program's folder.
func ServeLanguage(t *testing.T, env []string, command ...string) (address string) {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}

	server := grpc.NewServer()
	rpc.RegisterLanguageRuntimeServer(server, language{env: env, command: command})
	go func() { _ = server.Serve(listener) }() // pulumi fails if this does
	t.Cleanup(server.Stop)
	return listener.Addr().String()
}

type language struct {
	rpc.UnimplementedLanguageRuntimeServer
	env, command []string
}

func (language) GetPluginInfo(context.Context, *emptypb.Empty) (*rpc.PluginInfo, error) {
	return &rpc.PluginInfo{}, nil
}

func (language) GetRequiredPackages(context.Context, *rpc.GetRequiredPackagesRequest) (*rpc.GetRequiredPackagesResponse, error) {
	return &rpc.GetRequiredPackagesResponse{}, nil
}

func (l language) Run(ctx context.Context, req *rpc.RunRequest) (*rpc.RunResponse, error) {
	config, configErr := json.Marshal(req.Config)
	secrets, secretsErr := json.Marshal(req.ConfigSecretKeys)
	if err := cmp.Or(configErr, secretsErr); err != nil {
		return nil, fmt.Errorf("encode the configuration: %w", err)
	}

	cmd := exec.CommandContext(ctx, l.command[0], l.command[1:]...)
	cmd.Dir = req.Info.ProgramDirectory
	cmd.Env = append(slices.Clone(l.env),
		pulumi.EnvProject+"="+req.Project,
		pulumi.EnvStack+"="+req.Stack,
		pulumi.EnvPulumiRootDirectory+"="+req.Info.RootDirectory,
		pulumi.EnvConfig+"="+string(config),
		pulumi.EnvConfigSecretKeys+"="+string(secrets),
		pulumi.EnvDryRun+"="+strconv.FormatBool(req.DryRun),
		pulumi.EnvMonitor+"="+req.MonitorAddress,
		pulumi.EnvEngine+"="+req.Args[0],
	)
	if out, err := cmd.CombinedOutput(); err != nil {
		return &rpc.RunResponse{Error: fmt.Sprintf("%v: %s", err, out)}, nil
	}
	return &rpc.RunResponse{}, nil
}
