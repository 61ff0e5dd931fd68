ARG BASE=debian:trixie-slim
FROM ${BASE}
# Add the compilers that your builds need.
RUN apt-get update \
 && apt-get install --yes --no-install-recommends buildbot buildbot-worker python3-psycopg2 ca-certificates git make \
 && apt-get clean \
 && rm -rf /var/lib/apt/lists/*
COPY --chown=buildbot . /srv/ci
WORKDIR /srv/ci
ENV PYTHONPATH=/srv/ci
USER buildbot
CMD buildbot upgrade-master --quiet && exec twistd3 --nodaemon --pidfile= --python buildbot.tac
