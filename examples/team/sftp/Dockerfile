ARG BASE=debian:trixie-slim
FROM ${BASE}
RUN apt-get update \
 && apt-get install --yes --no-install-recommends openssh-server openssl \
 && apt-get clean \
 && rm -rf /var/lib/apt/lists/* /etc/ssh/ssh_host_* \
 && useradd --uid 1000 --home-dir /files --password '*' team \
 && install -d -o team -g team /srv/sftp/files
COPY sshd_config /etc/ssh/
COPY start /usr/local/bin/
EXPOSE 22
CMD ["start"]
