# Stands in for the image maven where no registry of images is reached: this machine's Maven, on Debian's JDK.
FROM debian:trixie-slim
RUN apt-get update \
 && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends openjdk-25-jdk-headless
COPY prefix /opt/maven
RUN ln -s /opt/maven/bin/mvn /usr/local/bin/
