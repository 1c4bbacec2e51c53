"""The connection to the coordinator, through Kafka."""
