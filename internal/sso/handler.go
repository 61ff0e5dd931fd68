package sso

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"devctl/internal/base/failures"
)

// The pages of the login. The proxy leads all paths below pathPrefix to the Handler, and each request that it does not let through.
const (
	pathPrefix   = "/.devctl/"
	pathLogin    = pathPrefix + "login"    // at the home: sends a browser to pathEnter, or to the provider
	pathCallback = pathPrefix + "callback" // at the home: the provider sends browsers here
	pathChoose   = pathPrefix + "choose"   // at the home: lets a user choose another account at the provider
	pathLink     = pathPrefix + "link"     // at the home
	pathEnter    = pathPrefix + "enter"    // at each host: sets its cookie
	pathLogout   = pathPrefix + "logout"   // at each host
	pathCallees  = pathPrefix + "callees"  // at each host: lists the hosts that its pages may call
	pathJoin     = pathPrefix + "join"     // at such a host: a picture that gets its cookie on the way
	pathAlive    = pathPrefix + "alive"    // for the proxy's checks
)

// LogoutPath is the page that signs a user out.
const LogoutPath = pathLogout

// serviceHeader names the service that a request was for.
const serviceHeader = "X-Devctl-Service"

const (
	loginTime = time.Hour   // for the pages of the provider
	enterTime = time.Minute // for one redirect
	// maxPathBytes is the longest path to which a login returns. It travels in URLs of the provider.
	maxPathBytes = 2000
)

// Stack is where the login finds its settings and stores its sessions. All controllers share it.
type Stack interface {
	Look(ctx context.Context) (View, error)
	// Change stores a change of the sessions. It may call change more than once.
	Change(ctx context.Context, change func(*Sessions) error) error
}

// View is the state of the login at one time.
type View struct {
	Site
	Key      Key
	Sessions Sessions // shared, so it must not be changed
	Now      time.Time
}

// Session returns the session of the browser that has sent a request to one of the site's hosts.
func (v View) Session(r *http.Request) (Session, bool) {
	p, valid := v.pass(r)
	if !valid {
		return Session{}, false
	}
	return v.Sessions.find(p.Session, v.Now)
}

func (v View) pass(r *http.Request) (pass, bool) {
	cookie, err := r.Cookie(passCookie)
	if err != nil {
		return pass{}, false
	}
	p, valid := v.Key.verify(cookie.Value)
	return p, valid && p.Host == r.Host
}

func (v View) home() string { return v.Home(v.Sessions.Home) }

// visit is a request that a page answers.
type visit struct {
	View
	stack Stack
	log   *slog.Logger
	w     http.ResponseWriter
	r     *http.Request
}

// Handler serves the pages of the login. The Host of a request must be in lower case, without a port.
func Handler(stack Stack, log *slog.Logger) http.Handler {
	pages := map[string]func(visit) error{
		"GET " + pathLogin: visit.login, "GET " + pathCallback: visit.callback, "GET " + pathEnter: visit.enter,
		"GET " + pathLink: visit.showLink, "POST " + pathLink: visit.useLink,
		"GET " + pathLogout: visit.showLogout, "POST " + pathLogout: visit.logout,
		"GET " + pathCallees: visit.listCallees, "GET " + pathJoin: visit.join,
		"GET " + pathChoose: visit.chooseAccount,
	}
	var forgeries http.CrossOriginProtection
	log = log.With(failures.OfRequest)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Cache-Control", "no-store")
		w.Header().Set("Referrer-Policy", "same-origin")
		if r.URL.Path == pathAlive {
			return
		}
		// A client that is still sending would see a broken connection instead of the answer. The server limits the time.
		if r.Header.Get("Expect") == "" {
			_, _ = io.Copy(io.Discard, r.Body)
		}
		view, err := stack.Look(r.Context())
		v, page := visit{view, stack, log, w, r}, pages[r.Method+" "+r.URL.Path]
		switch {
		case err != nil:
		case !slices.Contains(v.Hosts(), r.Host):
			v.show(notFound)
		case !strings.HasPrefix(r.URL.Path, pathPrefix):
			err = v.refused()
		case page == nil || forgeries.Check(r) != nil:
			v.show(notFound)
		default:
			err = page(v)
		}
		if err != nil && r.Context().Err() == nil {
			log.Warn("cannot serve a page of the login", "host", r.Host, "error", err)
			v.show(unavailable)
		}
	})
}

// refused answers a request for a service that the proxy has not let through.
func (v visit) refused() error {
	here := placeOf(v.r.Host, v.r.URL.RequestURI())
	session, signedIn := v.Session(v.r)
	called := v.allowCaller()
	if !signedIn {
		if called || fromScript(v.r) {
			v.show(needsLogin(here))
			return nil
		}
		if v.r.Method != http.MethodGet && v.r.Method != http.MethodHead { // a redirect would lose what the user has sent
			v.show(notSent(v.r.Host))
			return nil
		}
		v.askForPass(v.home(), here)
		return nil
	}
	at := slices.IndexFunc(v.Guards, func(g Guard) bool { return g.Service == v.r.Header.Get(serviceHeader) })
	switch old, _ := v.pass(v.r); {
	case at < 0:
		v.show(notFound)
	case !v.Guards[at].Admits(session.Person):
		v.refuse(forbidden(session.Person, v.r.Host), session.Name, session.whyRefused())
	case old == v.passFor(session, v.r.Host): // the proxy does not have the latest rules or key yet
		v.show(unavailable)
	default: // the rules have changed since the user got the pass
		if err := v.givePass(session); err != nil {
			return err
		}
		http.Redirect(v.w, v.r, "https://"+v.r.Host+v.r.URL.RequestURI(), http.StatusTemporaryRedirect) // the browser sends its data again
	}
	return nil
}

// fromScript reports whether a request cannot follow a redirect to another host. A picture can.
func fromScript(r *http.Request) bool {
	switch r.Header.Get("Sec-Fetch-Mode") {
	case "cors":
		return true
	case "same-origin": // a service worker may pass a page on with this mode
		return !strings.HasPrefix(r.Header.Get("Accept"), "text/html")
	}
	return strings.EqualFold(r.Header.Get("Upgrade"), "websocket")
}

// askForPass sends the browser to a host that may know its session, and from there back to a page of this host.
func (v visit) askForPass(host string, back place) {
	query := url.Values{"host": {back.Host}, "path": {back.Path}, "flow": {v.startFlow()}}
	v.redirect(place{host, pathLogin + "?" + query.Encode()}.url())
}

// placeOf returns a page of a host, or its first page if a login cannot return to the path.
func placeOf(host, path string) place {
	if _, err := url.ParseRequestURI(path); err != nil || !strings.HasPrefix(path, "/") || len(path) > maxPathBytes {
		path = "/"
	}
	return place{host, path}
}

// login sends a browser that has a session back to a host, and another one to the provider.
func (v visit) login() error {
	query := v.r.URL.Query()
	to := placeOf(query.Get("host"), query.Get("path"))
	session, signedIn := v.Session(v.r)
	vouches := v.r.Host == v.home() || signedIn && slices.Contains(v.callees(v.r.Host), to.Host)
	if !vouches || !slices.Contains(v.Hosts(), to.Host) {
		v.show(notFound)
		return nil
	}
	if signedIn {
		next := place{to.Host, pathEnter}
		ticket, err := v.Key.seal(next, step{To: to, Flow: query.Get("flow"), Expires: v.Now.Add(enterTime), Session: session.Number})
		if err == nil {
			v.redirect(next.url() + "?ticket=" + ticket)
		}
		return err
	}
	if v.Provider.Issuer == "" {
		v.show(needsLink(to))
		return nil
	}
	if mode := v.r.Header.Get("Sec-Fetch-Mode"); mode != "" && mode != "navigate" { // a picture or a script cannot show the provider's page
		v.show(needsLogin(to))
		return nil
	}
	return v.toProvider(to, attempt{})
}

// chooseAccount sends a browser without a session to the provider, which must ask for the account again.
func (v visit) chooseAccount() error {
	query := v.r.URL.Query()
	to := placeOf(query.Get("host"), query.Get("path"))
	_, signedIn := v.Session(v.r)
	switch {
	case v.r.Host != v.home() || !slices.Contains(v.Hosts(), to.Host):
		v.show(notFound)
	case signedIn || v.Provider.Issuer == "":
		v.redirect(to.url())
	default:
		return v.toProvider(to, attempt{Choose: true})
	}
	return nil
}

// viaChoice returns a URL that leads to a page after the user has chosen an account. Without it, the provider would
// silently sign in the last one.
func (v View) viaChoice(to place) string {
	if v.Provider.Issuer == "" {
		return to.url()
	}
	query := url.Values{"host": {to.Host}, "path": {to.Path}}
	return place{v.home(), pathChoose + "?" + query.Encode()}.url()
}

// showLink asks before it uses a link up, because chat and mail programs open links by themselves.
func (v visit) showLink() error {
	if link, found := v.Sessions.findLink(v.r.URL.Query().Get("token"), v.Now); found {
		v.show(confirmLink(link))
	} else {
		v.refuse(usedLink, "", errUsedLink.Error())
	}
	return nil
}

func (v visit) useLink() error {
	token := v.r.URL.Query().Get("token")
	link, found := v.Sessions.findLink(token, v.Now)
	if !found {
		v.refuse(usedLink, "", errUsedLink.Error())
		return nil
	}
	return v.start(place{link.Host, "/"}, func(all *Sessions) (Session, bool) { return all.useLink(token, v.Now) })
}

var errUsedLink = errors.New("the link is unknown, used or expired")

// start stores the session that add adds, and sends the browser to a page.
func (v visit) start(to place, add func(*Sessions) (Session, bool)) error {
	var session Session
	before, _ := v.Session(v.r)
	err := v.stack.Change(v.r.Context(), func(all *Sessions) error {
		all.End(func(one Session) bool { return one.Number == before.Number }) // other hosts would still accept it
		var added bool
		if session, added = add(all); !added {
			return errUsedLink
		}
		return nil
	})
	if errors.Is(err, errUsedLink) {
		v.refuse(usedLink, "", errUsedLink.Error())
		return nil
	}
	if err == nil {
		err = v.givePass(session)
	}
	if err == nil {
		v.log.Info("signed in", "user", session.Name)
		v.redirect(to.url())
	}
	return err
}

// enter gives a browser that comes from the home the pass for this host.
func (v visit) enter() error {
	s, valid := v.Key.open(place{v.r.Host, pathEnter}, v.r.URL.Query().Get("ticket"))
	if !valid || v.flow() == "" {
		v.refuse(interrupted(cmp.Or(s.To, place{v.r.Host, "/"})), "", whyInterrupted)
		return nil
	}
	// Otherwise the login starts again. This happens if two tabs have started one at the same time.
	if session, found := v.Sessions.find(s.Session, v.Now); found && v.continues(s) {
		if err := v.givePass(session); err != nil {
			return err
		}
	}
	v.redirect(s.To.url())
	return nil
}

func (v visit) showLogout() error {
	switch session, signedIn := v.Session(v.r); {
	case signedIn:
		v.show(confirmLogout(session.Person))
	case v.r.Host != v.home(): // the browser may only have the passes of other hosts
		v.redirect(place{v.home(), pathLogout}.url())
	default:
		v.show(signedOut(v.viaChoice(place{v.r.Host, "/"})))
	}
	return nil
}

func (v visit) logout() error {
	if session, signedIn := v.Session(v.r); signedIn {
		err := v.stack.Change(v.r.Context(), func(all *Sessions) error {
			all.End(func(one Session) bool { return one.Number == session.Number })
			return nil
		})
		if err != nil {
			return err
		}
		v.log.Info("signed out", "user", session.Name)
	}
	v.setCookie(passCookie, "", -time.Second)
	v.show(signedOut(v.viaChoice(place{v.r.Host, "/"})))
	return nil
}

func (v visit) givePass(session Session) error {
	text, err := v.Key.sign(v.passFor(session, v.r.Host))
	if err == nil {
		v.setCookie(passCookie, text, session.Expires.Sub(v.Now))
	}
	return err
}

func (v visit) setCookie(name, value string, lasts time.Duration) {
	http.SetCookie(v.w, &http.Cookie{Name: name, Value: value, Path: "/", MaxAge: int(lasts / time.Second), Secure: true, HttpOnly: true, SameSite: http.SameSiteLaxMode})
}

// refuse shows a user a page, and logs the reason for admins. user is "" if it is not known.
func (v visit) refuse(p page, user, reason string) {
	v.log.Info("refused a login", "host", v.r.Host, "user", fmt.Sprintf("%.*s", maxEmailBytes, user), "reason", reason)
	v.show(p)
}

func (v visit) redirect(to string) { http.Redirect(v.w, v.r, to, http.StatusSeeOther) }
