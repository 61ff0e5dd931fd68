package console

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"devctl/api"
)

const (
	maxBody = 64 << 10 // bytes
	// The controllers must start their answer within these times. One without a quorum needs five seconds to say so.
	readTimeout   = 8 * time.Second
	changeTimeout = 30 * time.Second
)

// Controllers is an api.Client.
type Controllers interface {
	Relay(ctx context.Context, method, uri string, body []byte) (*http.Response, error)
}

// Relay passes requests on to the controllers, without the browser's headers.
func Relay(c Controllers) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxBody))
		if err != nil {
			refuse(w, &api.Error{Status: http.StatusBadRequest, Message: "cannot read the request: " + err.Error()})
			return
		}
		ctx, cancel := context.WithCancelCause(r.Context())
		defer cancel(nil)
		limit := changeTimeout
		if r.Method == http.MethodGet {
			limit = readTimeout
		}
		late := time.AfterFunc(limit, func() { cancel(fmt.Errorf("no answer within %v", limit)) })
		resp, err := c.Relay(ctx, r.Method, r.URL.RequestURI(), body)
		late.Stop()
		if err != nil {
			refuse(w, explain(r, err))
			return
		}
		defer resp.Body.Close()
		w.Header().Set("Content-Type", resp.Header.Get("Content-Type"))
		if _, err := io.Copy(flusher{w}, resp.Body); err != nil {
			panic(http.ErrAbortHandler) // the response has started, and must not look complete
		}
	})
}

// explain adds what the user should know about a failed request.
func explain(r *http.Request, err error) error {
	_, refused := errors.AsType[*api.Error](err)
	if !refused && errors.Is(err, context.DeadlineExceeded) {
		err = errors.New("the controllers do not respond")
	}
	if !refused && r.Method != http.MethodGet {
		return &api.Error{Status: http.StatusBadGateway, Message: err.Error(), Hint: "The change may have been made: check the events."}
	}
	return err
}

// flusher sends each piece of a stream at once.
type flusher struct{ w http.ResponseWriter }

func (f flusher) Write(piece []byte) (int, error) {
	n, err := f.w.Write(piece)
	return n, errors.Join(err, http.NewResponseController(f.w).Flush())
}
