# The image starts the broker with --insecure-allow-public: without authentication, any client can read, write and delete.
FROM debian:12-slim
RUN apt-get update \
 && apt-get install --yes --no-install-recommends ca-certificates libssl3 \
 && rm -rf /var/lib/apt/lists/*
COPY . /opt/barnabas
RUN /opt/barnabas/container/layout
ENV PATH=/opt/barnabas:/opt/kafka/bin:$PATH
USER 1000:1000
WORKDIR /var/lib/kafka
VOLUME /var/lib/kafka/data
EXPOSE 9092 9093
HEALTHCHECK --interval=5s CMD ["/opt/barnabas/barnabas", "health", "--brokers", "127.0.0.1:9092"]
CMD ["/etc/kafka/docker/run"]
