name: devctl
description: From a short spec to a running, self-healing cluster
runtime: go
main: ./cmd/stack            # for Pulumi itself, on cloud stacks: see `devctl docs pulumi`. devctl runs the same program inside
stackConfigDir: stacks
plugins:
  providers:
    - name: devctl           # `make plugin` builds it
      path: bin
