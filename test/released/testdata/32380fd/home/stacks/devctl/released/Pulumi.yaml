name: devctl
description: From a short spec to a running, self-healing Redis platform
runtime: go
