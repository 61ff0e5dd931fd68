// Command devctl-supervisor does for a local stack what a cloud would do: it keeps the size of the node groups,
// stores backups, and lets clients in. Each job has its own container, which `devctl up` starts.
package main

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"strconv"
	"syscall"
	"time"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/clouds/localcloud"
	"devctl/internal/proxy/gateway"
)

const usage = `usage: devctl-supervisor keep STACK [CAPABILITY…]   replace missing nodes of the stack; nodes do not get the capabilities
       devctl-supervisor hold                       stop the supervisor from changing machines until stdin closes
       devctl-supervisor backups COUNT AGE          store backups; remove those beyond COUNT that are older than AGE
       devctl-supervisor gateway                    lead published ports into the network of a stack
`

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, syscall.SIGINT)
	defer stop()
	var err error
	switch args := os.Args[1:]; {
	case len(args) >= 2 && args[0] == "keep":
		err = keep(ctx, args[1], args[2:])
	case len(args) == 1 && args[0] == "hold":
		err = localcloud.Hold(localcloud.SupervisorDir, os.Stdin, os.Stdout)
	case len(args) == 3 && args[0] == "backups":
		err = storeBackups(ctx, args[1], args[2])
	case len(args) == 1 && args[0] == "gateway":
		err = gateway.Serve(ctx, gateway.ProxyProgram, gateway.SetupFile, slog.New(slog.NewTextHandler(os.Stderr, nil)))
	default:
		fmt.Fprint(os.Stderr, usage)
		os.Exit(2)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "devctl-supervisor:", err)
		os.Exit(1)
	}
}

func keep(ctx context.Context, stack string, dropped []string) error {
	cloud, err := localcloud.Connect()
	if err != nil {
		return err
	}
	defer func() { _ = cloud.Close() }()
	cloud.Dropped = dropped
	return cloud.Keep(ctx, stack, localcloud.SupervisorDir, slog.New(slog.NewTextHandler(os.Stderr, nil)))
}

func storeBackups(ctx context.Context, count, age string) (err error) {
	var rule backup.Rule
	if rule.Keep, err = strconv.Atoi(count); err != nil {
		return err
	}
	if rule.Age, err = time.ParseDuration(age); err != nil {
		return err
	}
	syscall.Umask(0o077) // only root on the main nodes may use the socket
	return backup.Serve(ctx, api.BackupsSocket, localcloud.BackupsDir, rule)
}
