package verify

import (
	"context"
	"errors"
	"fmt"

	"devctl/internal/ops"
)

// shipping sends one line to the receiver of the stack's logs.
func (t Trial) shipping(ctx context.Context) (string, error) {
	sent, err := t.Stack.API.TestLog(ctx)
	if err != nil {
		return "", err
	}
	if !sent.Accepted {
		const next = "check devctl:logs.url; %s and then %s change the token"
		return "", ops.WithNext(errors.New(sent.Response), next, "secrets set logs-headers", "up")
	}

	return fmt.Sprintf("%s; search there for %q", sent.Response, sent.Line), nil
}
