name: devctl
description: From a short spec to a running, self-healing cluster
runtime: go
