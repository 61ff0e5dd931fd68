// Package otlp encodes log records for OTLP over HTTP, and posts them to a receiver.
package otlp

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"strings"
	"time"

	common "go.opentelemetry.io/proto/otlp/common/v1"
	logs "go.opentelemetry.io/proto/otlp/logs/v1"
	resource "go.opentelemetry.io/proto/otlp/resource/v1"
	"google.golang.org/protobuf/proto"
)

// Source says where a record comes from. Receivers index these fields, so each has few values.
type Source struct {
	Stack       string
	Node        string
	Service     string
	Instance    string // unique on the node
	App         string // "" for the stack's own project
	Environment string // "" outside preview environments
}

// Severity is the level of a record. The zero value means that it is unknown.
type Severity = logs.SeverityNumber

// The severities that syslog's priorities map to.
const (
	Fatal = logs.SeverityNumber_SEVERITY_NUMBER_FATAL
	Error = logs.SeverityNumber_SEVERITY_NUMBER_ERROR
	Warn  = logs.SeverityNumber_SEVERITY_NUMBER_WARN
	Info  = logs.SeverityNumber_SEVERITY_NUMBER_INFO
	Debug = logs.SeverityNumber_SEVERITY_NUMBER_DEBUG
)

// Record is one log line.
type Record struct {
	Source   Source
	Time     time.Time
	Body     string
	Severity Severity
	Stream   string // stdout, stderr or ""
	Program  string // set if another program has written about the service
}

// Encoder encodes one request after the other. The zero value is ready for use.
type Encoder struct {
	compressor *gzip.Writer // it takes a megabyte, so all requests share one
}

// Encode returns the body of a request with these records: protobuf, compressed with gzip.
func (e *Encoder) Encode(records []Record) ([]byte, error) {
	message, err := proto.Marshal(group(records))
	if err != nil {
		return nil, fmt.Errorf("encode log records: %w", err)
	}

	var body bytes.Buffer
	if e.compressor == nil {
		e.compressor, _ = gzip.NewWriterLevel(nil, gzip.BestSpeed) // the level is valid
	}
	e.compressor.Reset(&body)
	_, _ = e.compressor.Write(message) // a buffer cannot fail
	_ = e.compressor.Close()

	return body.Bytes(), nil
}

// group sorts records by their source. LogsData has the wire format of a request.
func group(records []Record) *logs.LogsData {
	data := &logs.LogsData{}
	scopes := map[Source]*logs.ScopeLogs{}
	for _, r := range records {
		scope := scopes[r.Source]
		if scope == nil {
			scope = &logs.ScopeLogs{}
			scopes[r.Source] = scope
			data.ResourceLogs = append(data.ResourceLogs, &logs.ResourceLogs{
				Resource:  &resource.Resource{Attributes: r.Source.attributes()},
				ScopeLogs: []*logs.ScopeLogs{scope},
			})
		}
		scope.LogRecords = append(scope.LogRecords, r.message())
	}

	return data
}

// attributes returns the source under the names of OpenTelemetry's semantic conventions.
func (s Source) attributes() []*common.KeyValue {
	orStack := func(name string) string {
		if name == "" {
			return s.Stack
		}
		return name
	}

	return []*common.KeyValue{
		attribute("service.name", s.Service),
		attribute("service.namespace", orStack(s.App)),
		attribute("service.instance.id", s.Node+"/"+s.Instance),
		attribute("deployment.environment.name", orStack(s.Environment)),
		attribute("host.name", s.Node),
		attribute("devctl.stack", s.Stack),
	}
}

func (r Record) message() *logs.LogRecord {
	nanoseconds := uint64(r.Time.UnixNano())
	message := &logs.LogRecord{TimeUnixNano: nanoseconds, ObservedTimeUnixNano: nanoseconds, Body: text(r.Body)}

	if r.Severity != 0 {
		message.SeverityNumber = r.Severity
		message.SeverityText = strings.TrimPrefix(r.Severity.String(), "SEVERITY_NUMBER_")
	}
	if r.Stream != "" {
		message.Attributes = append(message.Attributes, attribute("log.iostream", r.Stream))
	}
	if r.Program != "" {
		message.Attributes = append(message.Attributes, attribute("process.executable.name", r.Program))
	}

	return message
}

func attribute(key, value string) *common.KeyValue {
	return &common.KeyValue{Key: key, Value: text(value)}
}

// text replaces invalid UTF-8, for which protobuf would refuse the whole request.
func text(value string) *common.AnyValue {
	return &common.AnyValue{Value: &common.AnyValue_StringValue{StringValue: strings.ToValidUTF8(value, "\uFFFD")}}
}
