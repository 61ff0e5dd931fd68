package alarms

import (
	"context"
	"fmt"
	"net/http"
	"slices"

	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"devctl/api"
	"devctl/internal/api/nodecall"
)

// ManagerFlag lets Alertmanager count the messages of each receiver.
const ManagerFlag = "--enable-feature=receiver-name-in-metrics"

// deliveries returns how often the Alertmanagers have tried each receiver. They only tell that in their metrics.
func (m managers) deliveries(ctx context.Context, to []receiver) (out []api.Delivery, _ error) {
	for _, base := range m.urls {
		families, err := m.metrics(ctx, base)
		if err != nil {
			return nil, fmt.Errorf("read the metrics of Alertmanager: %w", err)
		}

		for _, r := range to {
			tried := countOf(families["alertmanager_notification_requests_total"], r.Name)
			failed := countOf(families["alertmanager_notification_requests_failed_total"], r.Name)
			out = append(out, api.Delivery{From: base, Receiver: r.Name, Accepted: tried - failed, Failed: failed})
		}
	}
	return out, nil
}

func (m managers) metrics(ctx context.Context, base string) (map[string]*dto.MetricFamily, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	resp, err := nodecall.Request{URL: base + "/metrics"}.Expect(ctx, m.transport, http.StatusOK)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()

	parser := expfmt.NewTextParser(model.UTF8Validation)
	return parser.TextToMetricFamilies(http.MaxBytesReader(nil, resp.Body, maxAnswer))
}

// countOf returns the value of a counter for one receiver.
func countOf(family *dto.MetricFamily, receiver string) (count int) {
	named := func(l *dto.LabelPair) bool { return l.GetName() == "receiver_name" && l.GetValue() == receiver }
	for _, sample := range family.GetMetric() {
		if slices.ContainsFunc(sample.GetLabel(), named) {
			count += int(sample.GetCounter().GetValue())
		}
	}
	return count
}
