# Three ZooKeepers that form a cluster. Other services on the network `cluster` connect to zk:2181.
services:
  zk:
    build: {context: ., args: {BASE: "${DEBIAN_IMAGE:-debian:bookworm-slim}"}}
    deploy: {replicas: 3}
    networks: [cluster]
    expose: [2181]
    volumes: ["data:/data"]
    healthcheck: # an update continues when the last server is in the cluster again
      test: [CMD, bash, -c, "exec 3<>/dev/tcp/127.0.0.1/2181; echo srvr >&3; grep Mode <&3"]
      interval: 10s
      retries: 12

networks:
  cluster: {internal: true}

volumes:
  data: {x-devctl: {per_instance: true}}
