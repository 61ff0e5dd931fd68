package sso

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"slices"
	"strings"

	"golang.org/x/oauth2"
)

// A firewall or a gateway in front of the provider answers with the same statuses as the provider does. So a status
// alone is an outage, and only an error of OAuth is a refusal.

// userErrors are the errors of OAuth that are about a user or a token, and not about the stack's own account.
var userErrors = []string{
	"invalid_grant", "invalid_token", "invalid_scope", "access_denied",
	"login_required", "interaction_required", "consent_required",
	"invalid_request", // Dex, with status 500 for a removed user
	"unauthorized",    // Auth0, for a blocked user
}

// refusesUser reports whether an error of the token endpoint refuses the user.
func refusesUser(err error) bool {
	refusal, is := errors.AsType[*oauth2.RetrieveError](err)
	return is && slices.Contains(userErrors, refusal.ErrorCode)
}

// errNoUserInfo means that the provider works, but does not describe the user of an access token.
var errNoUserInfo = errors.New("it does not confirm the access token")

// userInfoTransport turns the refusal of an access token into errNoUserInfo. The library only reports a text.
type userInfoTransport struct{}

func (userInfoTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	resp, err := http.DefaultTransport.RoundTrip(r)
	if err != nil || resp.StatusCode < http.StatusBadRequest || resp.StatusCode > http.StatusForbidden {
		return resp, err
	}

	const maxErrorBytes = 4 << 10
	body, err := io.ReadAll(io.LimitReader(resp.Body, maxErrorBytes))
	if err := errors.Join(err, resp.Body.Close()); err != nil {
		return nil, err
	}

	var answer struct{ Error string }
	_ = json.Unmarshal(body, &answer) // a page has no error of OAuth
	challenge := strings.ToLower(resp.Header.Get("WWW-Authenticate"))
	if strings.HasPrefix(challenge, "bearer") || slices.Contains(userErrors, answer.Error) {
		return nil, errNoUserInfo
	}
	resp.Body = io.NopCloser(bytes.NewReader(body))
	return resp, nil
}
