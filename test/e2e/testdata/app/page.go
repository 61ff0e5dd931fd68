package main

import (
	"fmt"
	"net/http"
	"net/url"
	"os"
)

// At /page, the service has a page with a script and a style that no other colour has, as a bundler makes them.
func init() {
	colour := os.Getenv("COLOUR")
	files := "/assets/app-" + url.PathEscape(colour)
	serve := func(path, kind, text string) {
		http.HandleFunc(path, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", kind)
			w.Header().Set("Cache-Control", "no-store")
			fmt.Fprint(w, text)
		})
	}
	const page = `<!doctype html><link rel="stylesheet" href="%[1]s.css"><body>%[2]s<script src="%[1]s.js"></script>`
	http.Handle("/assets/", http.NotFoundHandler())
	serve("/page", "text/html", fmt.Sprintf(page, files, colour))
	serve(files+".css", "text/css", "body { text-transform: uppercase }")
	serve(files+".js", "text/javascript", `document.body.append(" works")`)
}
