package api

import (
	"context"
	"net/http"
	"time"
)

// Paths for log shipping.
const (
	PathLogBatch = "/v1/logs/batch" // POST log records in OTLP, from a node → the receiver's response
	PathTestLog  = "/v1/logs/test"  // POST → TestLogResponse
)

// LogShipping is the state of a node's log sender.
type LogShipping struct {
	Backlog time.Duration `json:"backlog,omitempty"` // age of the oldest line that waits
	Problem string        `json:"problem,omitempty"` // why the last attempt failed
	Sent    int64         `json:"sent,omitempty"`    // lines
	Lost    int64         `json:"lost,omitempty"`    // lines
	Gap     LogGap        `json:"gap,omitzero"`      // the recent part of Lost
}

// LogGap describes log lines that the receiver will never get.
type LogGap struct {
	Lines   int64     `json:"lines"` // 0 if their number is unknown
	From    time.Time `json:"from"`
	Until   time.Time `json:"until"`
	Reason  string    `json:"reason"`
	Noticed time.Time `json:"noticed"`
}

// TestLogResponse says how the receiver of logs has responded to one line.
type TestLogResponse struct {
	Receiver string `json:"receiver"` // its host
	Line     string `json:"line"`
	Accepted bool   `json:"accepted"`
	Response string `json:"response"` // or why there is none
}

// TestLog sends one line to the receiver of the stack's logs.
func (c *Client) TestLog(ctx context.Context) (TestLogResponse, error) {
	return c.ask[TestLogResponse](ctx, "send a test log line", http.MethodPost, PathTestLog, struct{}{})
}
