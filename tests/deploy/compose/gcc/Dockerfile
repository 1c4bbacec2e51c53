# Stands in for the image gcc where no registry of images is reached: conda-forge's GCC, on Debian's C library.
FROM debian:trixie-slim
RUN apt-get update \
 && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends binutils ca-certificates libc6-dev
COPY prefix /opt/gcc
RUN rm -r /opt/gcc/*-conda-linux-gnu/sysroot \
 && printf '#!/bin/sh\nexec /opt/gcc/bin/*-conda-linux-gnu-gcc --sysroot=/ "$@"\n' >/usr/local/bin/cc \
 && chmod 755 /usr/local/bin/cc
