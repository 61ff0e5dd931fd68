package api_test

import (
	"context"
	"fmt"
	"log"
	"os"

	"devctl/api"
)

// This program reads a stack's status with a file from `devctl access grant`.
func ExampleAccessFile_Client() {
	const file = "alice.json"
	text, err := os.ReadFile(file)
	if err != nil {
		log.Fatal(err)
	}
	access, err := api.ParseAccess(file, text)
	if err != nil {
		log.Fatal(err)
	}
	client, err := access.Client()
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()
	status, err := client.Status(context.Background())
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(status.Stack, "is healthy:", status.Healthy)
}

func ExampleParseAccess() {
	access, err := api.ParseAccess("alice.json", []byte(`{"stack": "prod", "controllers": ["192.0.2.1:9443"]}`))
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(access.Stack, access.Controllers)
	// Output: prod [192.0.2.1:9443]
}
