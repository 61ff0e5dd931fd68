ARG BASE
FROM ${BASE}
RUN mkdir -p /usr/share/man/man1 \
 && apt-get update \
 && apt-get install --yes --no-install-recommends nodejs ca-certificates \
      python3-django python3-dj-database-url python3-psycopg2 python3-redis ruby-activerecord ruby-pg ruby-redis \
      default-jre-headless libpostgresql-jdbc-java \
 && rm -rf /var/lib/apt/lists/* /var/cache/*
WORKDIR /app
RUN openssl req -x509 -newkey rsa:2048 -nodes -days 3650 -subj /CN=site -addext subjectAltName=IP:127.0.0.1 \
      -keyout site.key -out site.crt \
 && chmod 644 site.key \
 && cp site.crt /usr/local/share/ca-certificates \
 && update-ca-certificates
COPY . .
USER nobody
