package haproxy

// StreamTOS marks the connections to instances that only end when one side wants to: WebSockets and event streams. So a
// stop need not wait for them. It is a value of the IP header that no network treats specially: DSCP 7, for local use.
const StreamTOS = "0x1c"

// toApp are the settings of each HTTP backend whose servers are instances.
const toApp = `    option abortonclose
    http-request set-bc-tos ` + StreamTOS + ` if { req.hdr(upgrade) -i websocket } || { req.fhdr(accept) -i text/event-stream } { method GET }
`
