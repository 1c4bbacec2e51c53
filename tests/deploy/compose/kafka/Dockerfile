# Stands in for the image apache/kafka:4.4.0 where no registry of images is reached: the same jars from Maven's
# repository, the same paths, user and volume, and the class by which that image reads KAFKA_* too.
FROM debian:bookworm-slim
RUN apt-get update \
 && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends openjdk-17-jre-headless \
 && rm -rf /var/lib/apt/lists/* \
 && useradd --create-home --shell /bin/bash appuser \
 && mkdir -p /opt/kafka/config /opt/kafka/libs /mnt/shared/config /var/lib/kafka/data /etc/kafka/docker \
 && chown -R appuser: /opt/kafka /mnt/shared/config /var/lib/kafka
COPY libs /opt/kafka/libs
COPY run server.properties log4j2.yaml tools-log4j2.yaml /etc/kafka/docker/
USER appuser
VOLUME /var/lib/kafka/data
EXPOSE 9092
CMD ["/etc/kafka/docker/run"]
