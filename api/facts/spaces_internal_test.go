package facts

import "testing"

func TestSignedURL(t *testing.T) {
	t.Parallel()
	// This is the example in Amazon's documentation of "query string request authentication".
	const (
		signer = "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY"
		want   = "NpgCjnDzrM+WFzoENXmpNDUsSn8="
	)
	if got := signature(signer, 1175139620, "johnsmith", "photos/puppy.jpg"); got != want {
		t.Errorf("signature %s, want %s", got, want)
	}
	got := SignedURL("https://devctl-prod-example-com.fra1.digitaloceanspaces.com", "secrets/main.ign", "AKIAIOSFODNN7EXAMPLE", signer)
	if want := "https://devctl-prod-example-com.fra1.digitaloceanspaces.com/secrets/main.ign?" +
		"AWSAccessKeyId=AKIAIOSFODNN7EXAMPLE&Expires=4102444800&Signature=%2BGlIp0jm7cY1aIE2YKK4XpbpI2k%3D"; got != want {
		t.Errorf("signed URL\n%s, want\n%s", got, want)
	}
}
