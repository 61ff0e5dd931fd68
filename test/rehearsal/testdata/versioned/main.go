// Command versioned answers with the file /version and the variable COLOUR. With the argument "check" it is its own health
// check, which fails while /broken exists. With "migrate" it ends at once.
package main

import (
	"fmt"
	"log"
	"net"
	"net/http"
	"os"
	"slices"
)

func main() {
	switch {
	case slices.Contains(os.Args, "check"):
		check()
	case slices.Contains(os.Args, "migrate"):
	default:
		log.Fatal(serve())
	}
}

func check() {
	if _, err := os.Stat("/broken"); err == nil {
		log.Fatal("it is broken")
	}
	if _, err := http.Get("http://127.0.0.1:8080/"); err != nil {
		log.Fatal(err)
	}
}

func serve() error {
	version, err := os.ReadFile("/version")
	if err != nil {
		return err
	}
	port, err := net.Listen("tcp", ":8080")
	if err != nil {
		return err
	}

	fmt.Println("listening")
	return http.Serve(port, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, "%s %s", version, os.Getenv("COLOUR"))
	}))
}
