package clouds

import (
	"net/http/httptest"

	"devctl/api"
	"devctl/internal/clouds/digitalocean"
	"devctl/test/clouds/account"
)

// removesTags removes the tags of roles as `devctl destroy` does, and returns how many stay.
func (s *stack) removesTags(roles ...api.Role) (stay int) {
	s.t.Helper()
	server := httptest.NewServer(account.New(s.world))
	defer server.Close()
	for _, role := range roles {
		stays, err := digitalocean.Client{API: server.URL}.RemoveTag(s.t.Context(), api.ResourceName(s.options.Stack, string(role)))
		if err != nil {
			s.t.Fatal(err)
		}
		if stays {
			stay++
		}
	}
	return stay
}
