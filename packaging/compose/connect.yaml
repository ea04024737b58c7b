# One node and a Connect worker for development, without logins:  docker compose --file connect.yaml up --wait
#
# Clients on this machine use localhost:9092, those in other services klamm:19092. The worker's REST API is
# http://localhost:8083, the console http://localhost:8080, and the Schema Registry http://localhost:8081.
name: klamm-connect
services:
  klamm:
    image: ${KLAMM_IMAGE:-klamm:0.1.0}
    command: [/opt/klamm/container/compose]
    ports: ["127.0.0.1:9092:9092", "127.0.0.1:8080:8080", "127.0.0.1:8081:8081"]
    volumes: ["data:/var/lib/kafka/data"]
    read_only: true
    stop_grace_period: 3m
    environment:
      KAFKA_NODE_ID: 1
      KAFKA_PROCESS_ROLES: broker,controller
      KAFKA_LISTENERS: HOST://:9092,SERVICES://:19092,CONTROLLER://:9093
      KAFKA_ADVERTISED_LISTENERS: HOST://localhost:9092,SERVICES://klamm:19092,CONTROLLER://klamm:9093
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: HOST:PLAINTEXT,SERVICES:PLAINTEXT,CONTROLLER:PLAINTEXT
      KAFKA_INTER_BROKER_LISTENER_NAME: SERVICES
      KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
      KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS: klamm:9093
      KAFKA_LOG_DIRS: /var/lib/kafka/data
      KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 1
      KAFKA_SHARE_COORDINATOR_STATE_TOPIC_REPLICATION_FACTOR: 1
      KAFKA_SHARE_COORDINATOR_STATE_TOPIC_MIN_ISR: 1
      KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR: 1
      KAFKA_TRANSACTION_STATE_LOG_MIN_ISR: 1
      KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: 0
      KAFKA_KLAMM_CONSOLE_LISTENER: http://0.0.0.0:8080
      KAFKA_KLAMM_CONSOLE_ALLOW_ANONYMOUS: "true"
      KAFKA_KLAMM_CONSOLE_ALLOW_ANONYMOUS_CHANGES: "true"
      KAFKA_KLAMM_SCHEMA_REGISTRY_LISTENERS: http://:8081
      KAFKA_KLAMM_SCHEMA_REGISTRY_HOST_NAME: klamm
      KAFKA_KLAMM_CONSOLE_CONNECT_URL: http://connect:8083
  connect:
    image: ${KLAMM_IMAGE:-klamm:0.1.0}
    command: [connect-distributed.sh]
    depends_on: [klamm]
    # Every client of this port can create connectors.
    ports: ["127.0.0.1:8083:8083"]
    volumes: ["files:/var/lib/kafka/files"]
    read_only: true
    stop_grace_period: 1m
    environment:
      CONNECT_BOOTSTRAP_SERVERS: klamm:19092
      CONNECT_GROUP_ID: connect-cluster
      CONNECT_REST_ADVERTISED_HOST_NAME: connect
      CONNECT_KEY_CONVERTER: org.apache.kafka.connect.json.JsonConverter
      CONNECT_VALUE_CONVERTER: org.apache.kafka.connect.json.JsonConverter
      CONNECT_CONFIG_STORAGE_TOPIC: connect-configs
      CONNECT_OFFSET_STORAGE_TOPIC: connect-offsets
      CONNECT_STATUS_STORAGE_TOPIC: connect-status
      CONNECT_CONFIG_STORAGE_REPLICATION_FACTOR: 1
      CONNECT_OFFSET_STORAGE_REPLICATION_FACTOR: 1
      CONNECT_STATUS_STORAGE_REPLICATION_FACTOR: 1
      CONNECT_KLAMM_CONNECT_FILE_FOLDERS: /var/lib/kafka/files
volumes:
  data:
  files:
