# Stands in for the image mysql:8.4 where no registry of images is reached: conda-forge's MySQL with the same user,
# volume and environment. Only what docker-compose.yml uses is there.
FROM debian:bookworm-slim
RUN useradd --system mysql \
 && install --directory --owner=mysql --group=mysql --mode=1777 /var/lib/mysql \
 && mkdir /docker-entrypoint-initdb.d
COPY prefix /opt/mysql
COPY entrypoint /usr/local/bin/docker-entrypoint.sh
ENV PATH=/opt/mysql/bin:/usr/local/bin:/usr/bin:/bin
VOLUME /var/lib/mysql
EXPOSE 3306
ENTRYPOINT ["docker-entrypoint.sh"]
