apiVersion: v2
name: barnabas
description: An event streaming platform compatible with Apache Kafka
type: application
kubeVersion: ">=1.31.0-0"
# ./package chart sets both versions.
version: 0.0.0
appVersion: 0.0.0
