package otlp

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"strconv"
	"strings"
	"time"
	"unicode"

	collector "go.opentelemetry.io/proto/otlp/collector/logs/v1"
	"google.golang.org/genproto/googleapis/rpc/status"
	"google.golang.org/protobuf/proto"

	"devctl/internal/base/redact"
	"devctl/internal/base/version"
)

const (
	// Timeout is how long a receiver may take for one request. It is the default of OpenTelemetry's exporters.
	Timeout = 10 * time.Second

	protobuf    = "application/x-protobuf"
	maxResponse = 4 << 10 // bytes
	maxMessage  = 200     // bytes
)

// Receipt is the outcome of one request.
type Receipt struct {
	Status     int           `json:"status,omitempty"` // of HTTP; 0 without a response
	Message    string        `json:"message"`          // for users; it contains no header
	Rejected   int64         `json:"rejected,omitempty"`
	RetryAfter time.Duration `json:"retryAfter,omitempty"`
}

// Accepted reports whether the receiver has taken the request. It may still have rejected some records.
func (r Receipt) Accepted() bool { return r.Status/100 == 2 }

// Failure returns the receipt for a request that got no response.
func Failure(err error) Receipt { return Receipt{Message: OneLine(err.Error())} }

// Receiver is a service that accepts logs.
type Receiver struct {
	URL     string
	Headers http.Header
}

// Post sends a result of Encode. It follows no redirect, because that would show the headers to another host.
func (r Receiver) Post(ctx context.Context, through http.RoundTripper, body []byte) Receipt {
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()

	req, err := http.NewRequestWithContext(ctx, http.MethodPost, r.URL, bytes.NewReader(body))
	if err != nil {
		return Failure(fmt.Errorf("address the receiver: %w", err))
	}
	req.Header.Set("User-Agent", "devctl/"+version.Version)
	maps.Copy(req.Header, r.Headers)
	req.Header.Set("Content-Type", protobuf)
	req.Header.Set("Content-Encoding", "gzip")

	resp, err := through.RoundTrip(req)
	if errors.Is(err, context.DeadlineExceeded) {
		return Failure(fmt.Errorf("%s does not respond within %s", req.URL.Host, Timeout))
	}
	if err != nil {
		return Failure(fmt.Errorf("cannot reach %s: %s", req.URL.Host, r.mask().Text(err.Error())))
	}
	defer resp.Body.Close()

	receipt, detail := read(resp)
	receipt.Message = fmt.Sprintf("%s responds %d %s", req.URL.Host, resp.StatusCode, http.StatusText(resp.StatusCode))
	if detail = OneLine(r.mask().Text(detail)); detail != "" {
		receipt.Message += ": " + detail
	}

	return receipt
}

// mask finds the values of the headers. Some receivers quote a wrong token in their error.
func (r Receiver) mask() (mask redact.Mask) {
	for _, values := range r.Headers {
		for _, value := range values {
			words := strings.Fields(value)
			if len(words) > 0 {
				mask.AddKey(words[len(words)-1]) // without a scheme such as Bearer
			}
		}
	}

	return mask
}

// read returns the receipt for a response, and the receiver's own words.
func read(resp *http.Response) (receipt Receipt, detail string) {
	receipt = Receipt{Status: resp.StatusCode, RetryAfter: retryAfter(resp.Header.Get("Retry-After"))}
	body, _ := io.ReadAll(io.LimitReader(resp.Body, maxResponse)) // the status says enough
	isPage := strings.HasPrefix(http.DetectContentType(body), "text/html")

	var success collector.ExportLogsServiceResponse
	var failure status.Status
	switch {
	case receipt.Accepted() && isPage:
		receipt.Status = 0 // a wrong path often leads to the service's user interface
		return receipt, "this is a web page, not an OTLP endpoint"
	case receipt.Accepted() && proto.Unmarshal(body, &success) == nil:
		receipt.Rejected = success.GetPartialSuccess().GetRejectedLogRecords()
		return receipt, success.GetPartialSuccess().GetErrorMessage()
	case receipt.Accepted(), isPage:
		return receipt, ""
	case proto.Unmarshal(body, &failure) == nil && failure.GetMessage() != "":
		return receipt, failure.GetMessage()
	}

	return receipt, string(body)
}

// retryAfter reads a header with seconds or a date. It returns 0 for anything else.
func retryAfter(header string) time.Duration {
	if seconds, err := strconv.ParseUint(header, 10, 31); err == nil {
		return time.Duration(seconds) * time.Second
	}
	if date, err := http.ParseTime(header); err == nil {
		return max(0, time.Until(date))
	}

	return 0
}

// OneLine shortens a text from outside, and removes its control characters.
func OneLine(text string) string {
	text = strings.ToValidUTF8(text[:min(len(text), maxMessage)], "")
	isGap := func(r rune) bool { return unicode.IsControl(r) || unicode.IsSpace(r) }

	return strings.Join(strings.FieldsFunc(text, isGap), " ")
}
