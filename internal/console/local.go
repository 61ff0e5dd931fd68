package console

import (
	"crypto/rand"
	"crypto/subtle"
	"net/http"
	"net/url"
	"slices"
	"sync"
	"time"

	"devctl/api"
	"devctl/internal/api/httpbody"
)

// linkStart precedes the code in a link. Browsers send no fragment to a server.
const linkStart = "/#code="

// launchTime is how long a browser may take to start.
const launchTime = 2 * time.Minute

const signInHint = "Open the last link that `devctl console` has printed."

// Local is the console on a user's own machine. A page exchanges a code from its link for a token, once. It uses no cookie, because
// browsers would send that to all ports of the machine.
type Local struct {
	// Used gets the next Link when one is used up. Set it before the first request.
	Used func(next string)

	pages http.Handler

	mu     sync.Mutex
	code   string // of Link
	token  string // of all browsers that have used a Link
	launch launch
}

// launch is the sign-in with a LaunchLink.
type launch struct {
	code    string
	expires time.Time // zero once it is used
	token   string
}

// NewLocal returns a console for one user. controllers serves their API with this user's rights.
func NewLocal(session Session, controllers http.Handler) *Local {
	l := &Local{Used: func(string) {}, code: rand.Text(), token: rand.Text()}
	l.pages = Handler(func(r *http.Request) (Session, http.Handler, error) {
		return session, controllers, l.checkToken(r.Header.Get(Header))
	})
	return l
}

// Link returns a path that signs one browser in. Only the user may see it.
func (l *Local) Link() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return linkStart + l.code
}

// LaunchLink is Link for the arguments of a browser, which other users of the machine can read. It expires soon, and refuses their
// connections. Where the system does not say whose a connection is, a thief's session ends when the user's browser arrives.
func (l *Local) LaunchLink() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.launch = launch{code: rand.Text(), expires: time.Now().Add(launchTime)}
	return linkStart + l.launch.code
}

func (l *Local) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	protect(w.Header())
	// Any site can point its own name to this machine. The port may be that of a tunnel.
	switch host := (&url.URL{Host: r.Host}).Hostname(); {
	case !slices.Contains([]string{"127.0.0.1", "::1", "localhost"}, host):
		refuse(w, &api.Error{Status: http.StatusMisdirectedRequest, Message: "the console only answers at 127.0.0.1", Hint: signInHint})
	case r.Method != http.MethodPost || r.URL.Path != pathSession:
		l.pages.ServeHTTP(w, r)
	default:
		if err := l.signIn(w, r); err != nil {
			refuse(w, err)
		}
	}
}

func (l *Local) checkToken(token string) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if matches(token, l.token) || matches(token, l.launch.token) {
		return nil
	}
	return &api.Error{Status: http.StatusUnauthorized, Message: "this browser is not signed in", Hint: signInHint}
}

// signIn exchanges a code for a token.
func (l *Local) signIn(w http.ResponseWriter, r *http.Request) error {
	if err := checkSender(r); err != nil {
		return err
	}
	var req struct {
		Code string `json:"code"`
	}
	r.Body = http.MaxBytesReader(w, r.Body, maxBody)
	if err := httpbody.ReadJSON(r, &req); err != nil {
		return err
	}
	token := l.redeem(req.Code, fromOtherUser(r), time.Now())
	if token == "" {
		return &api.Error{Status: http.StatusUnauthorized, Message: "this link is used up or not valid here", Hint: signInHint}
	}
	httpbody.WriteJSON(w, http.StatusOK, struct {
		Token string `json:"token"`
	}{token})
	return nil
}

// redeem uses a code up, and returns its token or "".
func (l *Local) redeem(code string, otherUser bool, now time.Time) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case matches(code, l.code):
		l.code = rand.Text()
		l.Used(linkStart + l.code)
		return l.token
	case otherUser || !matches(code, l.launch.code):
		return ""
	case now.Before(l.launch.expires):
		l.launch = launch{code: code, token: rand.Text()}
	default:
		l.launch = launch{}
	}
	return l.launch.token
}

func matches(given, secret string) bool {
	return secret != "" && subtle.ConstantTimeCompare([]byte(given), []byte(secret)) == 1
}
