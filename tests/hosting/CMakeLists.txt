# Common deployments: managed PostgreSQL, connection poolers, change data capture, hosted Kafka.
include(../python_tests.cmake)
