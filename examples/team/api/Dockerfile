ARG BASE=debian:trixie-slim
FROM ${BASE}
RUN apt-get update \
 && apt-get install --yes --no-install-recommends apache2-bin ca-certificates \
 && apt-get clean \
 && rm -rf /var/lib/apt/lists/*
COPY apache.conf /etc/api.conf
USER www-data
EXPOSE 8080
CMD rm -f /tmp/apache.pid && exec apache2 -f /etc/api.conf -DFOREGROUND ${API_URL:+-DAPI}
