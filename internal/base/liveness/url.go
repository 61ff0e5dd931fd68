package liveness

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"
)

const (
	fetchTimeout = 5 * time.Second
	// maxAnswer is how many bytes of an answer are compared.
	maxAnswer = 64 << 10
	// localHost is as in the service's own file. Many frameworks refuse hosts that they do not know.
	localHost = "127.0.0.1"
)

// Page is a URL that a service answers while it works.
type Page struct {
	URL string
	// Host, if set, makes the request like that of a visitor who has used HTTPS. For a wildcard, it asks for www.
	Host string
	// Expect is the whole answer. If it is empty, any answer with the status 200 will do.
	Expect string
}

// Fetch returns an error unless the page answers as expected.
func (p Page) Fetch(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, p.URL, nil)
	if err != nil {
		return err
	}
	request.Host = cmp.Or(strings.Replace(p.Host, "*", "www", 1), localHost)
	if p.Host != "" {
		request.Header.Set("X-Forwarded-Proto", "https")
	}
	response, err := fetcher.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if err := p.judge(response); err != nil {
		return fmt.Errorf("GET %s with Host %s: %w", request.URL.RequestURI(), request.Host, err)
	}
	return nil
}

// StartPause returns the time between two attempts to reach a server that has been starting for this long. So the wait adds little
// to its start, and a slow one gets few requests.
func StartPause(age time.Duration) time.Duration {
	return min(max(10*time.Millisecond, age/50), 200*time.Millisecond)
}

// judge returns what is wrong with an answer.
func (p Page) judge(response *http.Response) error {
	text, err := io.ReadAll(io.LimitReader(response.Body, maxAnswer))
	switch {
	case err != nil:
		return err
	case p.Expect != "" && string(text) == p.Expect:
		return nil
	case response.StatusCode != http.StatusOK:
		target, _, _ := strings.Cut(response.Header.Get("Location"), "?") // a query may have tokens, and differ each time
		return StatusError{Code: response.StatusCode, Target: target}
	case p.Expect != "":
		return fmt.Errorf("the answer is %q, expected %q", text[:min(len(text), 200)], p.Expect)
	}
	return nil
}

// StatusError is an answer with another status than 200.
type StatusError struct {
	Code   int
	Target string // of a redirect
}

func (e StatusError) Error() string {
	status := fmt.Sprint(e.Code, " ", http.StatusText(e.Code))
	if e.Target == "" {
		return status
	}
	return fmt.Sprintf("%s to %.200q", status, e.Target)
}

// WantsVisitor reports whether frameworks give this answer to an unknown host, or to plain HTTP.
func (e StatusError) WantsVisitor() bool {
	isRedirect := e.Code >= http.StatusMultipleChoices && e.Code < http.StatusBadRequest
	return isRedirect || e.Code == http.StatusBadRequest || e.Code == http.StatusForbidden // Rails answers 403
}

// fetcher follows no redirects, so that a service cannot send its node elsewhere.
var fetcher = &http.Client{
	Transport:     &http.Transport{DisableKeepAlives: true},
	CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
}
