package main

import (
	"fmt"
	"io"
	"net/http"
)

// At /whoami, the service says which user the login has named, and how much it has received.
func init() {
	http.HandleFunc("/whoami", func(w http.ResponseWriter, r *http.Request) {
		size, _ := io.Copy(io.Discard, r.Body)
		fmt.Fprintf(w, "%s: user %q in %q sent %d bytes\n", r.Host, r.Header.Get("X-Forwarded-User")+r.Header.Get("X_Forwarded_User"), r.Header.Get("X-Forwarded-Groups"), size)
	})
}
