# Schemas, AsyncAPI and the C code say the same: a probe prints what C makes of a message, pytest compares.
add_executable(message_probe message_probe.c)
target_link_libraries(message_probe PRIVATE lease_common)
add_test(NAME messages.test_messages
  COMMAND /usr/bin/python3 -m pytest -q -x -p no:cacheprovider --tb=short ${CMAKE_CURRENT_SOURCE_DIR})
set(labels messages default)
if(LEASE_SANITIZE)
  list(APPEND labels sanitize)
endif()
set_tests_properties(messages.test_messages PROPERTIES LABELS "${labels}" TIMEOUT 400 COST 15
  ENVIRONMENT "LEASE_MESSAGE_PROBE=$<TARGET_FILE:message_probe>;PYTHONDONTWRITEBYTECODE=1")
