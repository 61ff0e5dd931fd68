# A team's environment. `devctl up -s team` starts it, and docs/guides/team.md explains it.
x-debian: &debian {BASE: "${DEBIAN_IMAGE:-debian:trixie-slim}"}

services:
  wiki:
    build: {context: wiki, args: *debian}
    deploy: {replicas: 2}
    volumes: ["uploads:/var/lib/mediawiki/images"]
    secrets: [wiki-key]
    networks: [wiki] # alone, because it believes the user's name in each request
    expose: [8080]
    x-devctl:
      host: wiki.${DOMAIN:-team.test}
      auth: true
      postgres: team/wiki

  ci:
    build: {context: ci, args: *debian}
    environment: {CI_URL: "https://ci.${DOMAIN:-team.test}/"}
    secrets: [ci-worker]
    networks: [builds] # a build can reach it under any user's name, so only build code that you trust
    expose: [8010, 9989]
    x-devctl:
      host: ci.${DOMAIN:-team.test}
      port: 8010
      auth: true
      postgres: team/ci
      singleton: true

  ci-worker:
    build: {context: ci, args: *debian}
    command: [twistd3, --nodaemon, --pidfile=, --python, worker.tac]
    secrets: [ci-worker]
    networks: [builds]

  sftp:
    build: {context: sftp, args: *debian}
    deploy: {replicas: 2}
    ports: ["1022:22"]
    volumes: ["files:/srv/sftp/files"]
    configs: [{source: keys, target: /etc/ssh/authorized_keys}]
    secrets: [sftp-seed]
    networks: [sftp]

  api: # your own services reach it at http://api:8080
    build: {context: api, args: *debian}
    environment: {API_URL: "${API_URL:-}", API_KEY: "${API_KEY:-}"}
    networks: [default, cache]
    expose: [8080]
    x-devctl:
      host: api.${DOMAIN:-team.test}
      auth: true

  cache:
    build: {context: cache, args: *debian}
    networks: [cache]
    expose: [6379]

networks:
  wiki:
  builds:
  sftp:
  cache: {internal: true}

volumes:
  uploads: {x-devctl: {replicated: true}}
  files: {x-devctl: {replicated: true}}

configs:
  keys: {file: authorized_keys}

secrets: # devctl generates them
  wiki-key: {external: true}
  ci-worker: {external: true}
  sftp-seed: {external: true}
