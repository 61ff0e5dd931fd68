package liveness

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"time"
)

const (
	fetchTimeout = 5 * time.Second
	// maxAnswer is how many bytes of an answer are compared.
	maxAnswer = 64 << 10
)

// Fetch returns an error unless the URL answers with the expected text. If that is empty, any answer with the status 200 will do.
func Fetch(ctx context.Context, url, expect string) error {
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	request.Host = "127.0.0.1" // as in the service's own file; many frameworks refuse hosts that they do not know
	response, err := fetcher.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(io.LimitReader(response.Body, maxAnswer))
	switch {
	case err != nil:
		return fmt.Errorf("GET %s: %w", url, err)
	case expect == "" && response.StatusCode != http.StatusOK:
		return fmt.Errorf("GET %s: %s", url, response.Status)
	case expect != "" && string(text) != expect:
		return fmt.Errorf("GET %s: the answer is %q, expected %q", url, text[:min(len(text), 200)], expect)
	}
	return nil
}

// fetcher follows no redirects, so that a service cannot send its node elsewhere.
var fetcher = &http.Client{
	Transport:     &http.Transport{DisableKeepAlives: true},
	CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
}
