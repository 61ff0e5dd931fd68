name: devctl
description: From a short spec to a running, self-healing cluster
runtime: go
main: ./cmd/stack            # for Pulumi itself, on cloud stacks: docs/guides/pulumi.md. devctl runs the same program inside
stackConfigDir: stacks
plugins:
  providers:
    - name: devctl           # `make plugin` builds it
      path: bin
