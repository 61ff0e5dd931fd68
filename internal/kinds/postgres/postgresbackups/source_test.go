package postgresbackups

import (
	"slices"
	"testing"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/postgres/postgreshost"
	"devctl/internal/kinds/postgres/postgresservers"
)

func TestAServerWithoutAPrimaryIsAway(t *testing.T) {
	t.Parallel()
	images := api.ServiceImages{Others: "localhost/" + postgreshost.Image + ":1"}
	s := kind.State{Values: kind.Values{}, Deployment: &api.Deployment{Images: images}}
	err := postgresservers.Key.Decode(s.Values, []byte(`{"all": [
		{"name": "shop", "copies": [{"state": "replica"}, {"state": "primary"}]},
		{"name": "wiki", "copies": [{"state": "replica"}]},
		{"name": "old", "deleted": true}
	]}`))

	if got, want := Source.Away(s), []backup.Part{backup.PostgresPart.Named("wiki")}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v, %v; want %v", got, err, want)
	}
}
