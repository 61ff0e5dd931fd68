ARG BASE=debian:bookworm-slim
FROM ${BASE}
RUN apt-get update \
 && apt-get install --yes --no-install-recommends busybox curl knot-dnsutils \
 && rm -rf /var/lib/apt/lists/*
COPY update-records /usr/local/bin/
RUN chmod 755 /usr/local/bin/update-records
USER nobody
