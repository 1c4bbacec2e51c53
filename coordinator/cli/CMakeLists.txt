# leasectl: the operator's command. What `migrate` applies comes with the core.
file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.c)
lease_embed(embedded_cli_queries ${CMAKE_CURRENT_SOURCE_DIR} *.sql)

add_executable(leasectl ${sources} ${CMAKE_CURRENT_BINARY_DIR}/embedded_cli_queries.c)
target_link_libraries(leasectl PRIVATE lease_report lease_compose lease_coordinator_core lease_worker_core m) # witness, options, migration
require_libraries(LEASE_MARIADB "libmariadb>=3.3")
require_libraries(LEASE_UTF8PROC libutf8proc)
find_library(LEASE_CSV csv REQUIRED) # has no pkg-config file
target_link_libraries(leasectl PRIVATE PkgConfig::LEASE_MARIADB PkgConfig::LEASE_UTF8PROC ${LEASE_CSV})
set(CMAKE_INSTALL_DEFAULT_COMPONENT_NAME tools)
install(TARGETS leasectl)

# The standalone guard for PostgreSQL is assembled from sql/. leasectl carries it, and the packages install it.
set(standalone ${PROJECT_BINARY_DIR}/sql/guard.sql)
file(GLOB_RECURSE parts CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/sql/standalone/* ${PROJECT_SOURCE_DIR}/sql/functions/*)
add_custom_command(OUTPUT ${standalone} embedded_standalone.c
  COMMAND ${CMAKE_COMMAND} -DOUTPUT=${standalone} -P ${PROJECT_SOURCE_DIR}/sql/standalone/assemble.cmake
  COMMAND ${CMAKE_COMMAND} -DFOLDER=${PROJECT_BINARY_DIR}/sql -DPATTERN=guard.sql -DNAME=embedded_standalone
          -DOUTPUT=${CMAKE_CURRENT_BINARY_DIR}/embedded_standalone.c -P ${embed_script}
  DEPENDS ${parts} ${embed_script} VERBATIM)
target_sources(leasectl PRIVATE embedded_standalone.c)
install(FILES ${standalone} DESTINATION share/leasehold/sql)
