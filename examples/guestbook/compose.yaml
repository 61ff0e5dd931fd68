# A guestbook: a web app with its database, a nightly task, and alerts.
#
#   CGO_ENABLED=0 GOOS=linux go build && cp -r . ~/guestbook && cd ~/guestbook
#   devctl init && devctl up
#
# Without a registry, first run: export REDIS_IMAGE=$(docker images -q localhost/devctl/redis | head -n 1)
services:
  web:
    build: .
    ports: [{target: 8080, published: "80", app_protocol: http}]
    x-devctl: {check: {url: "http://127.0.0.1:8080/"}} # costs less than a healthcheck
    depends_on: {db: {condition: service_healthy}}
    deploy: {replicas: 2, update_config: {order: start-first}}

  db:
    image: ${REDIS_IMAGE:-redis:7}
    user: root # so that any image with Redis can write to the new volume
    command: [--appendonly, "yes", --dir, /data, --protected-mode, "no"]
    expose: [6379] # only for the other services
    healthcheck: {test: [CMD, redis-cli, ping], interval: 5s}
    volumes: ["entries:/data"] # kept when the container or its machine is replaced

  tidy:
    build: .
    command: tidy
    x-devctl: {schedule: "0 3 * * *"} # every night at 3:00 UTC

  alert:
    image: ${REDIS_IMAGE:-redis:7} # any image with a shell
    entrypoint: [/bin/sh, -c, 'echo "$$1 on $$2 is $$3: $$DEVCTL_REASON"', alert]
    x-devctl: {watch: [web, db]} # when one of them goes up or down

volumes: {entries: }
