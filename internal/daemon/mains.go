package daemon

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/base/atomicfile"
	"devctl/internal/base/backoff"
	"devctl/units"
)

// mainsInterval is how often a machine checks whether the main nodes have moved. A restore of etcd waits for that.
const mainsInterval = 10 * time.Second

// errMainsMoved ends a service that has old addresses of the main nodes. The next start uses the current ones.
var errMainsMoved = errors.New("the main nodes have moved")

// followRegistry keeps DEVCTL_MAINS in file equal to the registry, and returns errMainsMoved when it changes. If the
// main nodes have fixed addresses, it only waits. It ignores an incomplete list of main nodes.
func followRegistry(ctx context.Context, get getter, file string, log *slog.Logger) error {
	c, err := newCloud(get)
	if err != nil {
		return err
	}
	if get(keyMainNames) == "" {
		return waitFor(ctx, nil)
	}
	return follow(ctx, c, get, file, log)
}

func follow(ctx context.Context, c identifier, get getter, file string, log *slog.Logger) error {
	return waitFor(ctx, func() (bool, error) {
		mains, err := c.Mains(ctx)
		if err == nil {
			err = checkMains(mains, get(keyMainNames), api.Role(get(keyRole)), get(keyNode), get(keyAddress))
		}
		if err != nil {
			log.Debug("cannot find the main nodes", "error", err)
			return false, nil
		}
		if mains == get(keyMains) {
			return false, nil
		}
		return true, replaceSetting(file, setting{keyMains, mains})
	})
}

// followFile returns errMainsMoved when another service has changed the file.
func followFile(ctx context.Context, get getter, file string) error {
	if get(keyMainNames) == "" {
		return waitFor(ctx, nil)
	}
	return waitFor(ctx, func() (bool, error) {
		text, err := os.ReadFile(file)
		if err != nil {
			return false, fmt.Errorf("read the platform's environment: %w", err)
		}
		now := units.ParseEnv(string(text))[keyMains]
		return now != "" && now != get(keyMains), nil
	})
}

// currentMains returns the main nodes as the agent has last found them. It returns none if their addresses are fixed or unknown.
func currentMains() []api.Peer {
	text, _ := os.ReadFile(api.PlatformEnvFile)
	mains, _ := parseMains(units.ParseEnv(string(text))[keyMains])
	return mains
}

// waitFor checks regularly until moved returns true or ctx ends. If moved is nil, it only waits for ctx.
func waitFor(ctx context.Context, moved func() (bool, error)) error {
	if moved == nil {
		<-ctx.Done()
		return context.Cause(ctx)
	}
	for range backoff.Ticks(ctx, mainsInterval) {
		yes, err := moved()
		if err != nil {
			return err
		}
		if yes {
			return errMainsMoved
		}
	}
	return context.Cause(ctx)
}

// replaceSetting changes one line of an environment file.
func replaceSetting(file string, s setting) error {
	text, err := os.ReadFile(file)
	if err != nil {
		return fmt.Errorf("change %s: %w", s.key, err)
	}
	var b strings.Builder
	for line := range strings.Lines(string(text)) {
		if !strings.HasPrefix(line, s.key+"=") {
			b.WriteString(line)
		}
	}
	fmt.Fprintf(&b, "%s=%s\n", s.key, s.value)
	return atomicfile.Write(file, []byte(b.String()), 0o644)
}
