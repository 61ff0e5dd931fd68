package stackcmd_test

import (
	"strings"
	"testing"
)

func TestOldHostInVariables(t *testing.T) {
	t.Parallel()
	w, _ := newApp(t)
	const variables = `HOST: shop.test, URL: "${URL:-https://shop.test/a}", OTHER: myshop.test, OWN: $DEVCTL_URL_WEB_APP, `
	w.Write("compose.yaml", strings.Replace(shop, "KEY:", variables+"KEY:", 1))
	r := w.Run("stack", "init", "prod", "--from", "aws", "--domain", "shop.example").
		Want(t, 0, "HOST of service web-app names shop.test", "URL of service", "${DEVCTL_HOST_WEB_APP}")
	if strings.Count(r.Err, "is not a host") != 2 || strings.Contains(r.Out, "DEVCTL_URL") {
		t.Errorf("it names other variables:\n%s%s", r.Err, r.Out)
	}
}
