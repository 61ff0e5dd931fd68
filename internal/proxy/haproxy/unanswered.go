package haproxy

import (
	_ "embed"

	"devctl/api"
)

// answerAlways are the rules for an instance that closes its connection without an answer. HAProxy itself may close a
// client's connection in silence, or refuse its HTTP/2 stream. Both tell the client that the request has not arrived,
// and the client sends it again. The script does that once for a request that changes nothing, and never for others.
const answerAlways = findRepeat + awaitAnswer + "    tcp-response content lua.unanswered if !{ status gt 0 }\n"

const findRepeat = `    http-request set-var(txn.repeatable) url32+src if { method GET HEAD OPTIONS }
    http-request lua.find-repeat if { date,sub(proc.repeats_end) le 0 }
`

// awaitAnswer lets the tcp-response rules of a backend wait for the start of the answer.
const awaitAnswer = "    tcp-response inspect-delay 24d\n"

// sendAgain is answerAlways for a backend in which HAProxy itself repeats the requests that match a condition.
func sendAgain(condition string) string {
	return findRepeat +
		"    http-request set-var(txn.tries) int(0) if " + condition + " !{ var(txn.repeated) -m found }\n" +
		"    http-request disable-l7-retry unless { var(txn.tries) -m found }\n" + tryTwice
}

// tryTwice is the part of sendAgain that belongs to each backend. The number of retries is for refused connections, so
// the script ends the second try. No rule may wait during the first one, because HAProxy would then pass the end of the
// connection on to the client.
const tryTwice = "    retry-on conn-failure empty-response\n" + awaitAnswer +
	`    tcp-response content set-var(txn.tries) var(txn.tries),add(1)
    tcp-response content lua.unanswered if !{ var(txn.tries) -m int 1 } !{ status gt 0 }
`

//go:embed answers.lua
var answersText string

// answersScript defines the actions that run before HAProxy has read an answer. No built-in action works at that stage.
var answersScript = api.File{
	Path:    ServicesProxy.file("answers.lua"),
	Mode:    0o444,
	Content: answersText,
}
