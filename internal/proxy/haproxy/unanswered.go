package haproxy

import (
	"path"

	"devctl/api"
)

// answerAlways are the rules that give status 502 to a request that may change something, if its instance closes the
// connection without an answer. HAProxy itself would close a client's connection in silence, or refuse its HTTP/2
// stream. Both tell the client that the request has not arrived, and the client sends it again.
const answerAlways = `    http-request set-var(txn.once) bool(1) unless { method GET HEAD OPTIONS }
    tcp-response inspect-delay 24d
    tcp-response content lua.bad-gateway if { var(txn.once) -m found } !{ status gt 0 }
`

// badGateway defines the action of answerAlways. No built-in action can answer at that stage.
var badGateway = api.File{
	Path: path.Join(path.Dir(ServicesConfig), "bad-gateway.lua"),
	Mode: 0o444,
	Content: `core.register_action("bad-gateway", {"tcp-res"}, function(txn)
    txn:done({
        status = 502,
        headers = {["content-type"] = {"text/plain"}, ["cache-control"] = {"no-cache"}},
        body = "The service has given no valid answer.\n",
    })
end)
`,
}
