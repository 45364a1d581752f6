# A three-node cluster for development, with the web console and the schema registry. It has no authentication.
#
#             from the host            from other services
#   brokers   localhost:9092 to 9094   kafka1:29092,kafka2:29092,kafka3:29092
#   registry  localhost:8081 to 8083   kafka1:8081,kafka2:8081,kafka3:8081
#   console   localhost:9070 to 9072

# Without a name, the volumes would be named after the directory, which changes with each version of the archive.
name: barnabas

x-node: &node
  image: barnabas:0.4.0
  restart: unless-stopped
  read_only: true
  cap_drop: [ALL]
  # A clean shutdown moves the leaderships and flushes all logs.
  stop_grace_period: 2m

x-settings: &settings
  KAFKA_PROCESS_ROLES: broker,controller
  KAFKA_LISTENERS: INSIDE://0.0.0.0:29092,OUTSIDE://0.0.0.0:9092,CONTROLLER://0.0.0.0:29093
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: INSIDE:PLAINTEXT,OUTSIDE:PLAINTEXT,CONTROLLER:PLAINTEXT
  KAFKA_INTER_BROKER_LISTENER_NAME: INSIDE
  KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
  KAFKA_CONTROLLER_QUORUM_VOTERS: 1@kafka1:29093,2@kafka2:29093,3@kafka3:29093
  KAFKA_LOG_DIRS: /var/lib/kafka/data
  KAFKA_DEFAULT_REPLICATION_FACTOR: 3
  KAFKA_MIN_INSYNC_REPLICAS: 2
  KAFKA_BARNABAS_CONSOLE_LISTEN: 0.0.0.0:9070
  KAFKA_BARNABAS_CONSOLE_LISTENER_NAME: INSIDE
  KAFKA_BARNABAS_REGISTRY_LISTEN: 0.0.0.0:8081

services:
  kafka1:
    <<: *node
    ports: ["127.0.0.1:9092:9092", "127.0.0.1:8081:8081", "127.0.0.1:9070:9070"]
    volumes: ["kafka1:/var/lib/kafka/data"]
    environment:
      <<: *settings
      KAFKA_NODE_ID: 1
      KAFKA_ADVERTISED_LISTENERS: INSIDE://kafka1:29092,OUTSIDE://localhost:9092
  kafka2:
    <<: *node
    ports: ["127.0.0.1:9093:9092", "127.0.0.1:8082:8081", "127.0.0.1:9071:9070"]
    volumes: ["kafka2:/var/lib/kafka/data"]
    environment:
      <<: *settings
      KAFKA_NODE_ID: 2
      KAFKA_ADVERTISED_LISTENERS: INSIDE://kafka2:29092,OUTSIDE://localhost:9093
  kafka3:
    <<: *node
    ports: ["127.0.0.1:9094:9092", "127.0.0.1:8083:8081", "127.0.0.1:9072:9070"]
    volumes: ["kafka3:/var/lib/kafka/data"]
    environment:
      <<: *settings
      KAFKA_NODE_ID: 3
      KAFKA_ADVERTISED_LISTENERS: INSIDE://kafka3:29092,OUTSIDE://localhost:9094

volumes:
  kafka1:
  kafka2:
  kafka3:
