add_subdirectory(report)
add_subdirectory(compose)
add_subdirectory(console)

# Everything but main.c is a library, so that tests can run coordinators inside one process.
file(GLOB sources CONFIGURE_DEPENDS *.c intake/*.c apply/*.c relay/*.c startup/*.c monitor/*.c)
list(FILTER sources EXCLUDE REGEX "/main\\.c$")
# sql/ travels inside the programs: `leasectl migrate` applies it, and a coordinator asks whether that was done.
lease_embed(embedded_sql ${PROJECT_SOURCE_DIR}/sql *.sql)
add_library(lease_coordinator_core STATIC ${sources} ${CMAKE_CURRENT_BINARY_DIR}/embedded_sql.c)
target_link_libraries(lease_coordinator_core PUBLIC lease_common PRIVATE lease_console)

add_executable(lease-coordinator main.c)
target_link_libraries(lease-coordinator PRIVATE lease_coordinator_core)
set(CMAKE_INSTALL_DEFAULT_COMPONENT_NAME coordinator)
install(TARGETS lease-coordinator)

add_subdirectory(cli)
