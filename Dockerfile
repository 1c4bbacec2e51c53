# The image of lease-coordinator, leasectl, lease-worker and lease-royalty.
#
# Built in two stages, so that no compiler and no header is in what runs. Plain Dockerfile words only: the classic
# builder of older engines and BuildKit both take it. Nothing is written below / at run time: run it with a
# read-only root file system and, if librdkafka is asked to write certificates or statistics, a tmpfs on /tmp.
#
#   docker build -t leasehold:local .
#   docker run --rm leasehold:local leasectl --help

# Debian 13, because Debian 12's librdkafka supports neither SCRAM against Kafka 4 nor OAuth (OIDC).
FROM gcc:16-trixie AS builder
RUN apt-get update \
 && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends \
      pipx make pkg-config \
      libpq-dev libmariadb-dev librdkafka-dev libjansson-dev libinih-dev libcsv-dev libutf8proc-dev libmicrohttpd-dev libcurl4-openssl-dev libssl-dev uthash-dev zlib1g-dev \
 && rm -rf /var/lib/apt/lists/*
# Debian's CMake is too old.
RUN pipx install --global cmake==4.4.5
WORKDIR /source
COPY . .
# No crash points: those are for tests. Two jobs, since a laptop that builds this also runs other things.
RUN cmake -S . -B /build -DCMAKE_BUILD_TYPE=RelWithDebInfo -DLEASE_CRASH_POINTS=OFF -DLEASE_TESTS=OFF \
      -DCMAKE_RUNTIME_OUTPUT_DIRECTORY=/out \
 && cmake --build /build --parallel 2 --target lease-coordinator leasectl lease-worker lease-royalty \
 && strip --strip-debug /out/lease-coordinator /out/leasectl /out/lease-worker /out/lease-royalty

FROM debian:trixie-slim
RUN apt-get update \
 && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends \
      ca-certificates libpq5 libmariadb3 librdkafka1 libjansson4 libinih1 libcsv3 libutf8proc3 libmicrohttpd12t64 libcurl4t64 libssl3t64 zlib1g \
 && rm -rf /var/lib/apt/lists/* /var/cache/debconf/* /var/log/*.log /var/log/apt
COPY --from=builder /out/lease-coordinator /out/leasectl /out/lease-worker /out/lease-royalty /usr/local/bin/
COPY deploy/lease-ready /usr/local/bin/
# COPY keeps the checkout's modes, which a umask may have closed to other users.
RUN chmod 755 /usr/local/bin/lease-ready
# Where a worker that removes files finds them; a volume takes over who owns it. Nothing may lie here: by that a worker knows that no volume is there.
RUN install --directory --owner=10001 --group=10001 /srv/files
# The working directory of Compose's leasectl, for saved grants. Its volume takes over the owner and the mode.
RUN install --directory --owner=10001 --group=10001 --mode=700 /var/lib/leasectl
# A number, not a name: orchestrators that insist on a non-root user can check it without reading the image.
USER 10001:10001
EXPOSE 9464
# The coordinator drains on SIGTERM; being process 1 it must be the one to get it, so no shell stands in between.
STOPSIGNAL SIGTERM
CMD ["lease-coordinator"]
