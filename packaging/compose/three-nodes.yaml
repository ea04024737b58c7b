# Three nodes for development, without logins; any one of them may fail:  docker compose --file three-nodes.yaml up --wait
#
# Clients on this machine use localhost:9092,localhost:9094,localhost:9096, those in other services klamm-1:19092 and so on.
# The console of the first node is http://localhost:8080, and its Schema Registry http://localhost:8081.
name: klamm-cluster

x-node: &node
  image: ${KLAMM_IMAGE:-klamm:0.1.0}
  # Node 1 founds the quorum, but only when the others have confirmed on port 9404 that they have no metadata.
  command: [/opt/klamm/container/compose]
  read_only: true
  stop_grace_period: 3m

x-settings: &settings
  KAFKA_PROCESS_ROLES: broker,controller
  KAFKA_LISTENERS: HOST://:9092,SERVICES://:19092,CONTROLLER://:9093
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: HOST:PLAINTEXT,SERVICES:PLAINTEXT,CONTROLLER:PLAINTEXT
  KAFKA_INTER_BROKER_LISTENER_NAME: SERVICES
  KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
  KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS: klamm-1:9093,klamm-2:9093,klamm-3:9093
  KAFKA_CONTROLLER_QUORUM_AUTO_JOIN_ENABLE: "true"
  KAFKA_KLAMM_HTTP_LISTENER: 0.0.0.0:9404
  KAFKA_LOG_DIRS: /var/lib/kafka/data
  KAFKA_DEFAULT_REPLICATION_FACTOR: 3
  KAFKA_MIN_INSYNC_REPLICAS: 2
  KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: 0
  KAFKA_KLAMM_CONSOLE_LISTENER: http://0.0.0.0:8080
  KAFKA_KLAMM_CONSOLE_ALLOW_ANONYMOUS: "true"
  KAFKA_KLAMM_CONSOLE_ALLOW_ANONYMOUS_CHANGES: "true"
  KAFKA_KLAMM_SCHEMA_REGISTRY_LISTENERS: http://:8081

services:
  klamm-1:
    <<: *node
    ports: ["127.0.0.1:9092:9092", "127.0.0.1:8080:8080", "127.0.0.1:8081:8081"]
    volumes: ["data-1:/var/lib/kafka/data"]
    environment:
      <<: *settings
      KAFKA_NODE_ID: 1
      KAFKA_ADVERTISED_LISTENERS: HOST://localhost:9092,SERVICES://klamm-1:19092,CONTROLLER://klamm-1:9093
      KAFKA_KLAMM_SCHEMA_REGISTRY_HOST_NAME: klamm-1
  klamm-2:
    <<: *node
    ports: ["127.0.0.1:9094:9092"]
    volumes: ["data-2:/var/lib/kafka/data"]
    environment:
      <<: *settings
      KAFKA_NODE_ID: 2
      KAFKA_ADVERTISED_LISTENERS: HOST://localhost:9094,SERVICES://klamm-2:19092,CONTROLLER://klamm-2:9093
      KAFKA_KLAMM_SCHEMA_REGISTRY_HOST_NAME: klamm-2
  klamm-3:
    <<: *node
    ports: ["127.0.0.1:9096:9092"]
    volumes: ["data-3:/var/lib/kafka/data"]
    environment:
      <<: *settings
      KAFKA_NODE_ID: 3
      KAFKA_ADVERTISED_LISTENERS: HOST://localhost:9096,SERVICES://klamm-3:19092,CONTROLLER://klamm-3:9093
      KAFKA_KLAMM_SCHEMA_REGISTRY_HOST_NAME: klamm-3

volumes:
  data-1:
  data-2:
  data-3:
