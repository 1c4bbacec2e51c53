# leasectl: the operator's command. What `migrate` applies comes with the core.
file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.c)

add_executable(leasectl ${sources})
target_link_libraries(leasectl PRIVATE lease_report lease_compose lease_coordinator_core lease_worker_core m) # witness, options, migration
pkg_check_modules(LEASE_MARIADB REQUIRED IMPORTED_TARGET "libmariadb>=3.3")
find_library(LEASE_CSV csv REQUIRED) # has no pkg-config file
target_link_libraries(leasectl PRIVATE PkgConfig::LEASE_MARIADB ${LEASE_CSV})
set(CMAKE_INSTALL_DEFAULT_COMPONENT_NAME tools)
install(TARGETS leasectl)
