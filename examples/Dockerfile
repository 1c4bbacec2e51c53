# The programs in python/, and kcat, for the profiles of docker-compose.yml.
FROM python:3.15-slim-trixie
RUN apt-get update \
 && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends kcat \
 && rm -rf /var/lib/apt/lists/* \
 && pip install --no-cache-dir confluent-kafka==2.16.2
COPY clients/python/src/leasehold /examples/leasehold
COPY examples/python/*.py /examples/
# COPY keeps the checkout's modes, which a umask may have closed to other users.
RUN chmod -R a+rX /examples
WORKDIR /examples
ENV PYTHONUNBUFFERED=1 PYTHONDONTWRITEBYTECODE=1
USER 10001:10001
CMD ["python3", "results.py"]
