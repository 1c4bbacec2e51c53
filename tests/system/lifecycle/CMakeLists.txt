# The whole system over time: rolling upgrades, retention, enqueueing and bundles under faults.
add_executable(batch_worker batch_worker.c)
target_link_libraries(batch_worker PRIVATE lease_worker_core lease_common)

# A coordinator of the next schema version. Its own embedded_sql takes the place of the library's.
set(next ${CMAKE_CURRENT_BINARY_DIR}/next)
file(GLOB_RECURSE sql CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/sql/*.sql)
add_custom_command(OUTPUT ${next}/embedded_sql.c
  COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/next_version.py ${PROJECT_SOURCE_DIR}/sql ${next}/sql
  COMMAND ${CMAKE_COMMAND} -DFOLDER=${next}/sql -DPATTERN=*.sql -DNAME=embedded_sql -DOUTPUT=${next}/embedded_sql.c -P ${embed_script}
  DEPENDS ${sql} next_version.py VERBATIM)
add_executable(next-coordinator ${PROJECT_SOURCE_DIR}/coordinator/main.c ${next}/embedded_sql.c)
target_link_libraries(next-coordinator PRIVATE lease_coordinator_core)
