"""Encodes and decodes Kafka's wire protocol and disk formats."""
