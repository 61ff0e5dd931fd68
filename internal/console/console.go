// Package console serves the console's pages, and passes their requests on to the controllers, which check all rights.
// docs/dev/decisions/console.md has the reasons.
package console

import (
	"errors"
	"net/http"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/api/httpbody"
	"devctl/internal/console/web"
)

// Header is in each request of the pages. Browsers let no other site send it. For a Local console, its value is the token.
const Header = "Devctl-Console"

// pathSession answers GET with a welcome.
const pathSession = "/session"

// The hashes of the scripts in index.html that are not files.
const (
	reloadScript = "'sha256-4E5aCERlFVyv0A81pA18f/ykzc50GoctIKZqDIxo1EI='"
	importMap    = "'sha256-DD3ClMHY+wjIqYh4J3qaAtm0OHtDMm6xJDiNZ6R7+1M='"
)

// policy lets the pages load only their own files, and turn no text into markup.
const policy = "default-src 'none'; script-src 'self' " + reloadScript + " " + importMap + "; " +
	"style-src 'self'; connect-src 'self'; font-src 'self'; img-src 'self' data:; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'"

// allowed are the paths of the controllers that the pages may use, by method. None deploys new code, grants access or downloads data.
var allowed = map[string][]string{
	http.MethodGet: {
		api.PathStatus, api.PathInventory, api.PathHistory, api.PathEvents, api.PathJournal, api.PathBackupList,
		api.PathRedisList, api.PathRedis, api.PathRedisUsage, api.PathAlarms, api.PathUsage, api.PathUptimes, api.PathVolumeSizes,
		api.PathPrometheus + "/api/v1/query_range",
	},
	http.MethodPost:   {api.PathControl, api.PathRollback, api.PathBackup, api.PathRedis},
	http.MethodPut:    {api.PathDrain, api.PathRedis, api.PathSilences},
	http.MethodDelete: {api.PathRedis, api.PathSilences},
}

// Session says who uses the console. The pages only use the role to hide what the controllers would refuse.
type Session struct {
	Stack  string         `json:"stack"`
	User   string         `json:"user"`
	Role   api.AccessRole `json:"role"`
	Logout string         `json:"logout,omitempty"` // the page that signs the user out
}

// welcome is what the pages learn at their start.
type welcome struct {
	Session
	// Alarms has the name of the alarm that each code raises, so that the pages do not list a problem twice.
	Alarms map[api.Code]string `json:"alarms"`
}

func welcomeFor(session Session) welcome {
	out := welcome{Session: session, Alarms: map[api.Code]string{}}
	for _, code := range api.Codes() {
		if name := code.Alarm().Rule.Name; name != "" {
			out.Alarms[code] = name
		}
	}
	return out
}

// Admit returns who has sent a request, and the controllers' API with this user's rights.
type Admit func(*http.Request) (Session, http.Handler, error)

// Handler serves the console. Its files are the same in every stack, so they need no session.
func Handler(admit Admit) http.Handler {
	files := http.FileServerFS(web.Files)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		protect(w.Header())
		if r.URL.Path != pathSession && !strings.HasPrefix(r.URL.Path, "/v1/") {
			files.ServeHTTP(w, r)
		} else if err := answer(w, r, admit); err != nil {
			refuse(w, err)
		}
	})
}

// answer serves a request for data, or for an action.
func answer(w http.ResponseWriter, r *http.Request, admit Admit) error {
	if err := checkSender(r); err != nil {
		return err
	}
	session, controllers, err := admit(r)
	switch {
	case err != nil:
		return err
	case r.Method == http.MethodGet && r.URL.Path == pathSession:
		httpbody.WriteJSON(w, http.StatusOK, welcomeFor(session))
	case slices.Contains(allowed[r.Method], r.URL.Path):
		controllers.ServeHTTP(w, r)
	default:
		return &api.Error{Status: http.StatusForbidden, Message: "the console does not offer " + r.Method + " " + r.URL.Path}
	}
	return nil
}

// checkSender refuses the requests of other sites. Other ports and the stack's other hosts count as such.
func checkSender(r *http.Request) error {
	if site := r.Header.Get("Sec-Fetch-Site"); r.Header.Get(Header) == "" || site != "" && site != "same-origin" {
		return &api.Error{Status: http.StatusForbidden, Message: "only the console's own pages may send this request"}
	}
	return nil
}

func protect(h http.Header) {
	h.Set("Content-Security-Policy", policy)
	h.Set("Cross-Origin-Opener-Policy", "same-origin")
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("Cache-Control", "no-store")
}

// refuse sends an error in the form of the controllers.
func refuse(w http.ResponseWriter, err error) {
	refusal, ok := errors.AsType[*api.Error](err)
	if !ok {
		refusal = &api.Error{Status: http.StatusBadGateway, Message: err.Error()}
	}
	httpbody.WriteJSON(w, refusal.Status, refusal)
}
