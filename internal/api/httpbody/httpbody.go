// Package httpbody reads and writes the bodies of the controllers' API: JSON, and files of any size.
package httpbody

import (
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"time"

	"devctl/api"
	"devctl/internal/base/failures"
)

// strict decodes like encoding/json, which clients encode with. Only the errors of v2 say which field is unknown.
var strict = jsonv2.JoinOptions(
	json.DefaultOptionsV1(), json.ReportErrorsWithLegacySemantics(false), jsonv2.RejectUnknownMembers(true))

// ReadJSON decodes a request's body into v. It rejects what this version does not know, so that nothing is lost
// silently.
func ReadJSON(r *http.Request, v any) error {
	d := jsontext.NewDecoder(r.Body, strict)
	err := jsonv2.UnmarshalDecode(d, v, strict)
	if err == nil {
		if _, err = d.ReadToken(); errors.Is(err, io.EOF) {
			return nil
		}
		err = errors.New("unexpected data after the JSON value")
	}

	if tooLarge, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return &api.Error{Status: http.StatusRequestEntityTooLarge, Message: fmt.Sprintf("the request has more than %d bytes", tooLarge.Limit)}
	}
	if wrong, ok := errors.AsType[*jsonv2.SemanticError](err); ok && errors.Is(err, jsonv2.ErrUnknownName) {
		return UnknownField(wrong.JSONPointer.LastToken())
	}
	if broken, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
		err = broken.Err
	}
	return &api.Error{Status: http.StatusBadRequest, Message: "cannot read the request: " + err.Error()}
}

// UnknownField refuses a request with a field that this version does not know.
func UnknownField(name string) error {
	message := fmt.Sprintf("cannot read the request: json: unknown field %q", name)
	return &api.Error{Status: http.StatusBadRequest, Code: api.ErrorUnknownField, Field: name, Message: message}
}

// Handler answers a request. If it returns nil, it has sent the response.
type Handler = func(http.ResponseWriter, *http.Request) error

// WithJSON gives a handler the body of its request, as ReadJSON decodes it.
func WithJSON[T any](handle func(http.ResponseWriter, *http.Request, T) error) Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		var body T
		if err := ReadJSON(r, &body); err != nil {
			return err
		}
		return handle(w, r, body)
	}
}

// WriteJSON sends a response. It ignores errors, because they mean that the client is gone.
func WriteJSON(w http.ResponseWriter, status int, v any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(v)
}

// OK ends a handler with a successful response.
func OK(w http.ResponseWriter, v any) error {
	WriteJSON(w, http.StatusOK, v)
	return nil
}

// Unlimited lets a request take as long as its data needs.
func Unlimited(w http.ResponseWriter) error {
	control := http.NewResponseController(w)
	return errors.Join(control.SetReadDeadline(time.Time{}), control.SetWriteDeadline(time.Time{}))
}

// SendFile responds with a file, and closes it.
func SendFile(w http.ResponseWriter, r *http.Request, data io.ReadCloser, log *slog.Logger) {
	defer func() { _ = data.Close() }()
	w.Header().Set("Content-Type", "application/octet-stream")
	if _, err := io.Copy(Writer(w), data); err != nil {
		log.Warn("transfer failed", "url", r.URL.String(), "error", err, failures.OfRequest)
		panic(http.ErrAbortHandler) // the response has started, and must not look complete
	}
}

const (
	// WriteTimeout is the time limit for writing one piece of a long response.
	WriteTimeout = 10 * time.Second
	// transferTimeout is the time limit for reading and using one piece of a long request.
	transferTimeout = 5 * time.Minute
)

// Writer gives every piece of a long response its own deadline.
func Writer(w http.ResponseWriter) io.Writer { return &patientWriter{w, http.NewResponseController(w)} }

type patientWriter struct {
	w       http.ResponseWriter
	control *http.ResponseController
}

func (p *patientWriter) Write(piece []byte) (int, error) {
	if err := p.control.SetWriteDeadline(time.Now().Add(WriteTimeout)); err != nil {
		return 0, err
	}
	return p.w.Write(piece)
}

// Reader extends the deadlines of a long request for every piece that is read from in.
func Reader(w http.ResponseWriter, in io.Reader) io.Reader {
	return patientReader{in, http.NewResponseController(w)}
}

type patientReader struct {
	in      io.Reader
	control *http.ResponseController
}

func (p patientReader) Read(piece []byte) (int, error) {
	now := time.Now()
	// The response comes after the last piece. Until then the server keeps reading, to notice when the client disconnects.
	if err := errors.Join(p.control.SetReadDeadline(now.Add(transferTimeout)), p.control.SetWriteDeadline(now.Add(transferTimeout))); err != nil {
		return 0, err
	}
	return p.in.Read(piece)
}

// Abandon reads the rest of an upload that has failed, and returns err. A client that is still sending would otherwise
// see a broken connection in place of the error, and try again.
func Abandon(upload io.Reader, err error) error {
	_, _ = io.Copy(io.Discard, upload) // the client may be gone
	return err
}
