package ingress

import (
	"errors"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/mholt/acmez/v3/acme"

	"devctl/api"
)

// Let's Encrypt allows five failed validations of a name at once, and one more every twelve minutes.
const (
	allowedFailures = 5
	refillTime      = 12 * time.Minute
)

// failure is about the orders since the last one that worked.
type failure struct {
	Issuer  string    `json:"issuer"` // hash of the settings; others are tried at once
	Count   int       `json:"count"`
	Next    time.Time `json:"next"`
	Problem string    `json:"problem"`
	Cause   cause     `json:"cause,omitempty"`

	Seen     reachability `json:"seen,omitzero"`
	Before   int          `json:"before,omitempty"`  // how many of the failures are from before Seen got better
	Refilled time.Time    `json:"refilled,omitzero"` // when the issuer allows all allowedFailures again
	Blocked  time.Time    `json:"blocked,omitzero"`  // the end of the issuer's Retry-After
}

// cause is the kind of a failure. It is empty in records of devctl 0.6.0.
type cause string

const (
	causeDNS        cause = "dns"        // the issuer has not found the host
	causeConnection cause = "connection" // it has not reached the host
	causeResponse   cause = "response"   // it has reached another server
	causeCAA        cause = "caa"
	causeLimit      cause = "limit"
	causeOutage     cause = "outage"
	causeOther      cause = "other"
)

// inPath reports whether the issuer's challenge may not have reached the stack.
func (c cause) inPath() bool {
	return c == causeDNS || c == causeConnection || c == causeResponse || c == ""
}

// causeOf classifies the error of an order. refusal is the issuer's last answer with an error status.
func causeOf(err error, last refusal) cause {
	problem, isProblem := errors.AsType[acme.Problem](err)
	_, inValidation := problem.Resource.(acme.Authorization)
	_, inNetwork := errors.AsType[net.Error](err)

	switch name := strings.TrimPrefix(problem.Type, acme.ProblemTypeNamespace); {
	case name == "rateLimited", !isProblem && last.status == http.StatusTooManyRequests:
		return causeLimit
	case name == "serverInternal", !isProblem && (inNetwork || last.status >= http.StatusInternalServerError):
		return causeOutage
	case name == "caa":
		return causeCAA
	case !inValidation:
		return causeOther
	case name == "dns":
		return causeDNS
	case name == "connection":
		return causeConnection
	}
	return causeResponse
}

// orderError is why an order has failed.
type orderError struct {
	error
	cause      cause
	retryAfter time.Duration // 0 if the issuer has named no time
}

func (i issuer) hash() string { return api.HashOf(i.directory + "\n" + i.email + "\n" + i.roots)[:12] }

// failed returns the record's failure if it is one of this issuer.
func (r record) failed(i issuer) failure {
	if r.Failure.Issuer != i.hash() {
		return failure{}
	}
	return r.Failure
}

// after returns the failure after one more failed order.
func (f failure) after(from issuer, err orderError, now time.Time) failure {
	f.Issuer = from.hash()
	f.Count++
	f.Problem = explain(err.error)
	f.Cause = err.cause
	f.Blocked = now.Add(err.retryAfter)
	if f.Cause.inPath() || f.Cause == causeCAA {
		f.Refilled = later(f.Refilled, now).Add(refillTime)
	}

	f.Next = later(now.Add(f.pause()), f.earliest(f.reserved()))
	if f.Cause == causeLimit && err.retryAfter == 0 {
		f.Next = later(f.Next, now.Add(longPause))
	}
	return f
}

// reserved returns how many of the allowed failures the pauses leave unused. They are for the moment when the user
// has changed DNS or opened the port.
func (f failure) reserved() int {
	switch {
	case !f.Cause.inPath() || f.Seen.Answers:
		return 0
	case f.Seen.Resolves:
		return 1
	}
	return 2
}

const longPause = 15 * time.Minute

// pause returns the time until the next order. The first ones are short, because the endpoint's address may just have
// moved. Let's Encrypt blocks a name after about a thousand failures.
func (f failure) pause() time.Duration {
	first := []time.Duration{10 * time.Second, time.Minute, 5 * time.Minute}
	switch recent := f.Count - f.Before; {
	case recent <= len(first):
		return first[recent-1]
	case f.Count < 100: // a day
		return longPause
	}
	return 6 * time.Hour
}

// earliest returns when the issuer's limits allow an order that leaves room for some more failures.
func (f failure) earliest(reserved int) time.Time {
	return later(f.Blocked, f.Refilled.Add(-time.Duration(allowedFailures-1-reserved)*refillTime))
}

// retried returns the failure after a command has asked for an order. The command may only guess that the host works
// now, so it takes one of the reserved failures.
func (f failure) retried(now time.Time) failure { return f.hurried(now, max(f.reserved()-1, 0)) }

// hurried returns the failure without its pause.
func (f failure) hurried(now time.Time, reserved int) failure {
	if next := later(now, f.earliest(reserved)); next.Before(f.Next) {
		f.Next = next
	}
	return f
}

// checked returns the failure after a check of the host. Only an improvement since the last order ends the pause.
func (f failure) checked(seen reachability, now time.Time) failure {
	switch {
	case seen.Resolves && !f.Seen.Resolves, seen.Answers && !f.Seen.Answers:
		f.Seen.Resolves = f.Seen.Resolves || seen.Resolves
		f.Seen.Answers = f.Seen.Answers || seen.Answers
		f.Before = f.Count - 1 // the next pause is a minute, for which the issuer may remember the old address
		return f.hurried(now, 0)
	case !now.Before(f.Next):
		f.Seen = seen
	}
	return f
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
