package sender

import (
	"context"
	"fmt"
	"net/http"
	"time"
	"unicode/utf8"

	"devctl/api"
	"devctl/internal/base/backoff"
	"devctl/internal/kinds/observability/logshipping/otlp"
)

const (
	maxPause      = 10 * time.Second
	maxRetryAfter = 5 * time.Minute
	// safeLine is the length in bytes of a line that all known receivers accept.
	safeLine = 250_000
)

// deliver posts records until the receiver has accepted them, or has refused them for their content. Any other failure
// may be a wrong setting or an outage, so it keeps them. It only gives up when stop ends. receiverWorks is set if the
// receiver has just accepted other lines.
func (s *Sender) deliver(ctx, stop context.Context, records []otlp.Record, receiverWorks bool) error {
	if len(records) == 0 {
		return nil
	}

	body, err := s.encoder.Encode(records)
	if err != nil {
		return err
	}

	retry := backoff.Backoff{Min: 250 * time.Millisecond, Max: maxPause}
	for {
		receipt := s.Post(ctx, body)
		if receipt.Accepted() {
			s.settle(records, receipt.Rejected, receipt)
			return nil
		}

		tooLarge := receipt.Status == http.StatusRequestEntityTooLarge
		refused := tooLarge || receipt.Status == http.StatusBadRequest
		switch {
		case (tooLarge || refused && receiverWorks) && len(records) > 1:
			return s.deliverHalves(ctx, stop, records, receiverWorks)
		case refused && !receiverWorks:
			if receiverWorks = s.acceptsNotice(ctx, receipt); receiverWorks {
				continue // a user may have corrected the settings just now
			}
		case refused && isLong(records[0]):
			return s.deliver(ctx, stop, split(records[0]), receiverWorks)
		case refused:
			s.settle(records, 1, receipt)
			return nil
		}

		receiverWorks = false
		s.noteFailure(records[0].Time, receipt)
		if err := backoff.Sleep(stop, max(retry.Next(), min(receipt.RetryAfter, maxRetryAfter))); err != nil {
			return err
		}
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
	}
}

// deliverHalves finds the lines that a receiver refuses, so that only these are lost.
func (s *Sender) deliverHalves(ctx, stop context.Context, records []otlp.Record, receiverWorks bool) error {
	half := len(records) / 2
	if err := s.deliver(ctx, stop, records[:half], receiverWorks); err != nil {
		return err
	}

	return s.deliver(ctx, stop, records[half:], receiverWorks)
}

// acceptsNotice sends one harmless line about a refusal. If the receiver refuses that too, the other lines are not the
// cause: some receivers respond to a wrong path or token with 400.
func (s *Sender) acceptsNotice(ctx context.Context, refusal otlp.Receipt) bool {
	notice := otlp.Record{
		Source:   s.labels.source(origin{program: "devctl-logs"}),
		Time:     time.Now(),
		Severity: otlp.Warn,
		Body:     fmt.Sprint("the receiver has refused a batch of lines with the status ", refusal.Status),
	}
	body, err := s.encoder.Encode([]otlp.Record{notice})

	return err == nil && s.Post(ctx, body).Accepted()
}

// settle counts records that need no further attempt.
func (s *Sender) settle(records []otlp.Record, rejected int64, receipt otlp.Receipt) {
	if s.state.Problem != "" {
		s.Log.Info("sending logs again")
		s.state.Problem = ""
	}

	rejected = min(max(0, rejected), int64(len(records)))
	s.state.Sent += int64(len(records)) - rejected
	if rejected > 0 {
		gap := api.LogGap{Lines: rejected, From: records[0].Time, Until: records[len(records)-1].Time, Reason: receipt.Message}
		s.state.addGap(gap, time.Now())
	}
}

func (s *Sender) noteFailure(oldest time.Time, receipt otlp.Receipt) {
	if s.state.Problem == "" {
		s.Log.Warn("cannot send logs, retrying", "error", receipt.Message)
	}

	s.state.Problem = receipt.Message
	s.state.Waiting = oldest
	s.save()
}

func isLong(r otlp.Record) bool { return len(r.Body) > safeLine }

// split cuts a long line into parts, between characters.
func split(rest otlp.Record) (parts []otlp.Record) {
	for isLong(rest) {
		end := safeLine
		for end > safeLine-utf8.UTFMax && !utf8.RuneStart(rest.Body[end]) {
			end--
		}

		part := rest
		part.Body = rest.Body[:end]
		parts = append(parts, part)

		rest.Body = rest.Body[end:]
		rest.Time = rest.Time.Add(time.Nanosecond)
	}

	return append(parts, rest)
}
