package awsdriver

import (
	"crypto/rand"
	"crypto/subtle"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"slices"
	"time"

	sdk "github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/config"
)

// usesLogin reports whether the credentials come from `aws login`. It sends no request.
func (p *profile) usesLogin() bool {
	chain, known := p.settings.Credentials.(sdk.CredentialProviderSource)
	return known && slices.Contains(chain.ProviderSources(), sdk.CredentialSourceLogin)
}

// refuseRole fails if the profile assumes a role with the sign-in. Pulumi's provider would look for keys in the source profile.
func (p *profile) refuseRole() error {
	for _, source := range p.settings.ConfigSources {
		role, ok := source.(config.SharedConfig)
		if !ok || role.Source == nil {
			continue
		}

		login := role.Source
		for login.Source != nil {
			login = login.Source
		}
		return fmt.Errorf("assume the role %s: Pulumi cannot use its source profile %s, which is from `aws login`; use another one with "+
			"`credential_process = aws configure export-credentials --format process --profile %[2]s`", role.RoleARN, login.Profile)
	}
	return nil
}

// serveLogin serves the credentials of `aws login` on this machine until devctl ends, and returns the variables that
// lead there. Pulumi's provider is older than that sign-in, so it falls back to the protocol for containers. Fixed keys
// would expire after 15 minutes.
func (p *profile) serveLogin() ([]string, error) {
	if err := p.refuseRole(); err != nil {
		return nil, err
	}

	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, fmt.Errorf("pass the sign-in of `aws login` to Pulumi: %w", err)
	}
	token := rand.Text()
	server := &http.Server{Handler: credentialsHandler{p.settings.Credentials, token}, ReadHeaderTimeout: time.Minute}
	go func() { _ = server.Serve(listener) }() // Pulumi reports it if this ends
	return []string{
		"AWS_CONTAINER_CREDENTIALS_FULL_URI=http://" + listener.Addr().String(),
		"AWS_CONTAINER_AUTHORIZATION_TOKEN=" + token,
		"AWS_CONTAINER_CREDENTIALS_RELATIVE_URI=", "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE=", // these would come first
	}, nil
}

// credentialsHandler answers those who know the token, because all users of this machine can connect.
type credentialsHandler struct {
	from  sdk.CredentialsProvider
	token string
}

type containerCredentials struct {
	AccessKeyID     string `json:"AccessKeyId"`
	SecretAccessKey string
	Token           string
	Expiration      time.Time
}

type containerError struct {
	Code    string `json:"code"`
	Message string `json:"message"`
}

func (h credentialsHandler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if subtle.ConstantTimeCompare([]byte(r.Header.Get("Authorization")), []byte(h.token)) != 1 {
		http.Error(w, "wrong token", http.StatusUnauthorized)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	if cache, ok := h.from.(*sdk.CredentialsCache); ok {
		cache.Invalidate() // after a logout, it would return expired keys instead of the error
	}
	found, err := h.from.Retrieve(r.Context())
	if err != nil {
		w.WriteHeader(http.StatusForbidden)
		_ = json.NewEncoder(w).Encode(containerError{"SignInFailed", fmt.Sprintf("%s; run `aws login` again", err)})
		return
	}
	// The client reports a broken connection.
	_ = json.NewEncoder(w).Encode(containerCredentials{found.AccessKeyID, found.SecretAccessKey, found.SessionToken, found.Expires})
}
