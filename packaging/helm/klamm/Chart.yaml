apiVersion: v2
name: klamm
description: Klamm, a broker for Apache Kafka clients, with its Schema Registry, web console and workers for Kafka Connect
type: application
version: 0.1.0
appVersion: 0.1.0
kubeVersion: ">=1.27.0-0"
