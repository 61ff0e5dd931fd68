package bundlestore

import (
	"net/http"
	"strings"
)

// ServeHTTP lets other main nodes read and add objects. The path is the key.
func (d Dir) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	key := strings.TrimPrefix(r.URL.Path, "/")
	file, err := d.file(key)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	if r.Method == http.MethodPut {
		if err := d.receive(key, r.Body); err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
		}
		return
	}
	_, _ = d.Exists(r.Context(), key) // marks it as needed; a read-only disk can still serve it
	http.ServeFile(w, r, file)
}
