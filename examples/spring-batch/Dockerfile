# The example, for the profile `royalties` of docker-compose.yml. The context is the repository's root.
FROM maven:3.10-eclipse-temurin-25 AS build
COPY clients/java /src/java
COPY examples/spring-batch /src/app
RUN mvn --quiet --batch-mode -f /src/java install -Dmaven.javadoc.skip --projects spring-boot-starter --also-make \
 && mvn --quiet --batch-mode -f /src/app package

FROM debian:trixie-slim
RUN apt-get update \
 && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends openjdk-25-jre-headless \
 && rm -rf /var/lib/apt/lists/*
COPY --from=build /src/app/target/royalties.jar /
USER 10001:10001
CMD ["java", "-jar", "/royalties.jar"]
