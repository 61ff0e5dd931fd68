package stackcmd

import (
	"context"
	"fmt"
	"sync"
	"time"

	"devctl/internal/base/arch"
	"devctl/internal/cli/session"
	"devctl/stacks"
)

// askTimeout is short, because a spec may come before its servers.
const askTimeout = 15 * time.Second

// findArchitecture asks servers for their processors. It returns "" if none answers.
func findArchitecture(ctx context.Context, sess *session.Session, servers []stacks.Server) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	answers := make([]string, len(servers))
	var asking sync.WaitGroup
	for i, s := range servers {
		asking.Go(func() { answers[i], _ = sess.AskProcessor(ctx, s.SSH) }) // the preview explains a failed login
	}
	asking.Wait()
	var found, first string
	for i, answer := range answers {
		switch architecture := arch.Parse(answer); {
		case architecture == "" || architecture == found:
		case found == "":
			found = architecture
			first = servers[i].SSH
		default:
			return "", fmt.Errorf("%s has an %s processor, and %s an %s one: all servers of a stack need the same",
				first, found, servers[i].SSH, architecture)
		}
	}
	return found, nil
}
