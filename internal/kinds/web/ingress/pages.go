package ingress

import (
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"devctl/api"
)

// MaxErrorPage is the size of an error page in bytes. The proxy sends it from one buffer.
const MaxErrorPage = 32 << 10

// CheckErrorPage refuses a page that the proxy cannot serve. The error completes a sentence about the page.
func CheckErrorPage(page string) error {
	switch {
	case len(page) > MaxErrorPage:
		return fmt.Errorf("must be at most %d KiB", MaxErrorPage>>10)
	case !utf8.ValidString(page):
		return errors.New("must be text in UTF-8")
	case strings.Contains(page, "${secret"), strings.Contains(page, api.DevicePlaceholder): // a node would fill them in
		return fmt.Errorf("must contain neither ${secret nor %s", api.DevicePlaceholder)
	}
	return nil
}

// checkRedirect returns why a site cannot lead to its target. The error completes a sentence about the site.
func checkRedirect(from api.Site, services []api.Service) error {
	switch {
	case from.Path != "", api.IsWildcard(from.Host):
		return errors.New("must be a whole host, without a path or a wildcard")
	case checkSite(api.Site{Host: from.Redirect}) != nil, api.IsWildcard(from.Redirect):
		return fmt.Errorf("must lead to a host such as example.com, not to %.80q", from.Redirect)
	}
	for _, s := range services {
		for _, other := range s.Sites {
			switch {
			case other.Redirects() && other.Host == from.Redirect:
				return fmt.Errorf("leads to the redirect %s: name the host that answers", other.Host)
			case !other.Redirects() && other.Host == from.Host:
				return fmt.Errorf("is also a host of %s: remove one of the two", s.Name)
			}
		}
	}
	return nil
}
