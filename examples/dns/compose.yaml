# Round-robin DNS: a name has an A record for each worker on which `web` is healthy. docs/guides/other-tools.md has the steps.
services:
  web: # stands for your own service
    build: &image {context: ., args: {BASE: "${DEBIAN_IMAGE:-debian:bookworm-slim}"}}
    command: [sh, -c, "hostname >/tmp/index.html && exec busybox httpd -f -p 8080 -h /tmp"]
    stop_signal: SIGKILL
    deploy: {mode: global}
    ports: ["8000:8080"]
    x-devctl: {check: {url: "http://127.0.0.1:8080/", interval: 2s, tolerance: 3}}

  dns: &task
    build: *image
    command: [update-records]
    restart: on-failure:10
    secrets: [tsig]
    environment:
      DNS_SERVER: ${DNS_SERVER:?the address of the zone's primary name server}
      DNS_PORT: ${DNS_PORT:-53}
      DNS_ZONE: ${DNS_ZONE:?for example example.com}
      DNS_NAME: ${DNS_NAME:?for example www.example.com}
      KEY_FILE: /run/secrets/tsig
      CHECK_PORT: 8000
      CHECK_PATH: /
    x-devctl: {watch: [web], timeout: 1m}

  # There is no event for a worker that you remove. This is a separate task, so that events never wait for it.
  recheck:
    <<: *task
    x-devctl: {schedule: "* * * * *", timeout: 1m}

secrets:
  tsig: {file: ./tsig.key} # one line: hmac-sha256:NAME:SECRET
