# Schemas, AsyncAPI and the C code say the same: a probe prints what C makes of a message, pytest compares.
add_executable(message_probe message_probe.c)
target_link_libraries(message_probe PRIVATE lease_common)
