ARG BASE=debian:trixie-slim
FROM ${BASE}
# dpkg.cfg leaves out 200 MB of translations and extensions.
COPY dpkg.cfg /etc/dpkg/dpkg.cfg.d/wiki
RUN apt-get update \
 && apt-get install --yes --no-install-recommends mediawiki apache2 libapache2-mod-php php-cli php-pgsql php-gd \
 && apt-get clean \
 && rm -rf /var/lib/apt/lists/* \
 && a2enmod headers \
 && a2dissite 000-default \
 && a2disconf other-vhosts-access-log \
 && echo 'Listen 8080' >/etc/apache2/ports.conf
COPY apache.conf /etc/apache2/sites-enabled/wiki.conf
COPY *.php /etc/mediawiki/
ENV APACHE_RUN_USER=www-data APACHE_RUN_GROUP=www-data APACHE_RUN_DIR=/tmp APACHE_PID_FILE=/tmp/apache.pid APACHE_LOG_DIR=/tmp
USER www-data
EXPOSE 8080
CMD php /etc/mediawiki/migrate.php && rm -f /tmp/apache.pid && exec apache2 -DFOREGROUND
