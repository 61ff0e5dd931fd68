ARG BASE=debian:bookworm-slim
FROM ${BASE}
RUN mkdir -p /usr/share/man/man1 \
 && apt-get update \
 && apt-get install --yes --no-install-recommends zookeeper \
 && rm -rf /var/lib/apt/lists/* \
 && install -d -o zookeeper /data
COPY zoo.cfg /etc/zookeeper/conf/
ENV CLASSPATH=/usr/share/java/zookeeper.jar:/usr/share/java/slf4j-simple.jar
USER zookeeper
# The instance zk-2 is server 2.
CMD hostname | sed 's/.*-//' >/data/myid \
 && exec java -Xmx256m org.apache.zookeeper.server.quorum.QuorumPeerMain /etc/zookeeper/conf/zoo.cfg
