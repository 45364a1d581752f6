# The image starts the broker with --insecure-allow-public: without authentication, any client can read, write and delete.
# "./package image" builds the same image without Docker. It reads PACKAGES and the instructions after the last RUN from this file.
FROM debian:12-slim
ARG PACKAGES="base-files bash ca-certificates coreutils dash grep gzip hostname libc-bin libgssapi-krb5-2 libssl3 libzstd1 mawk netcat-traditional sed tar tzdata"
RUN apt-get update \
 && apt-get install --yes --no-install-recommends $PACKAGES \
 && rm -rf /var/lib/apt/lists/*
COPY . /opt/barnabas
RUN /opt/barnabas/container/layout
ENV PATH=/opt/barnabas:/opt/kafka/bin:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
USER 1000:1000
WORKDIR /var/lib/kafka
VOLUME /var/lib/kafka/data
EXPOSE 9092 9093
HEALTHCHECK --interval=5s --start-period=600s CMD ["/opt/barnabas/barnabas", "health", "--container", "--brokers", "127.0.0.1:9092"]
CMD ["/etc/kafka/docker/run"]
