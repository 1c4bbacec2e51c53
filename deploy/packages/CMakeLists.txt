# Debian packages, by CPack: `./dev package`. What a program installs goes into the package of its folder, by
# CMAKE_INSTALL_DEFAULT_COMPONENT_NAME; here is what only packages have: units, configuration, SQL for other databases, papers.
include(GNUInstallDirs)
set(etc ${CMAKE_INSTALL_FULL_SYSCONFDIR}/leasehold)

# A row for each component: its name, its package, its section, and what a person reads.
set(CPACK_COMPONENTS_ALL coordinator worker tools library development audit)
function(describe component package section summary text)
  string(TOUPPER ${component} upper)
  set(CPACK_DEBIAN_${upper}_PACKAGE_NAME ${package} PARENT_SCOPE)
  set(CPACK_DEBIAN_${upper}_PACKAGE_SECTION ${section} PARENT_SCOPE)
  set(CPACK_COMPONENT_${upper}_DESCRIPTION "${summary}\n${text}" PARENT_SCOPE)
  install(FILES copyright ${CMAKE_CURRENT_BINARY_DIR}/changelog.gz DESTINATION share/doc/${package} COMPONENT ${component})
endfunction()
describe(coordinator leasehold-coordinator database "leases for work that must not be done twice: the coordinator"
  "Consumes commands from Kafka, grants and expires leases in PostgreSQL, and publishes the results.")
describe(worker leasehold-worker database "leases for work that must not be done twice: workers"
  "lease-worker removes files or delivers messages, and lease-royalty settles royalties. Both work under a lease, and their writes are rejected after a takeover.")
describe(tools leasehold-tools database "leases for work that must not be done twice: command-line tool"
  "leasectl sets up, inspects and operates Leasehold. Includes the SQL for the databases that workers write to, in /usr/share/leasehold/sql, and the message schemas.")
describe(library liblease-worker0 libs "C library for Leasehold workers"
  "Claims items, renews while there is progress, and tells a program when to stop.")
describe(development liblease-worker-dev libdevel "C library for Leasehold workers: header and static library"
  "Includes pkg-config and CMake files, and liblease-gate: the topic gate and the results reader.")
describe(audit leasehold-audit database "leases for work that must not be done twice: the audit"
  "lease-audit checks the invariants against the topics and the database. It needs Java 25 or later.")

add_custom_command(OUTPUT changelog.gz DEPENDS ${PROJECT_SOURCE_DIR}/CHANGELOG.md
  COMMAND sh -c "gzip -9n <${PROJECT_SOURCE_DIR}/CHANGELOG.md >changelog.gz" VERBATIM)
add_custom_target(changelog ALL DEPENDS changelog.gz)

# ---- services ----

file(READ ${PROJECT_SOURCE_DIR}/deploy/systemd/confined CONFINED)
string(STRIP "${CONFINED}" CONFINED)
# service(COMPONENT ACCOUNT UNIT RUNNING FILE …): its unit, its configuration, and the scripts that make its account and stop what is running.
function(service component ACCOUNT UNIT RUNNING)
  set(control ${CMAKE_CURRENT_BINARY_DIR}/${component})
  foreach(script postinst prerm)
    configure_file(${script}.in ${control}/${script} @ONLY)
  endforeach()
  configure_file(${PROJECT_SOURCE_DIR}/deploy/systemd/${UNIT}.in ${UNIT} @ONLY)
  install(FILES ${CMAKE_CURRENT_BINARY_DIR}/${UNIT} DESTINATION lib/systemd/system COMPONENT ${component})
  set(conffiles "")
  foreach(name IN LISTS ARGN)
    install(FILES ${PROJECT_SOURCE_DIR}/deploy/etc/${name} DESTINATION ${etc} COMPONENT ${component})
    string(APPEND conffiles "${etc}/${name}\n")
  endforeach()
  file(WRITE ${control}/conffiles "${conffiles}")
  string(TOUPPER ${component} upper)
  set(CPACK_DEBIAN_${upper}_PACKAGE_CONTROL_EXTRA ${control}/postinst ${control}/prerm ${control}/conffiles PARENT_SCOPE)
endfunction()
service(coordinator leasehold lease-coordinator.service lease-coordinator.service coordinator.conf)
service(worker lease-worker lease-worker@.service lease-worker@*.service worker-cleanup.conf worker-delivery.conf)
service(tools lease-forwarder lease-forwarder@.service lease-forwarder@*.service forwarder-app.conf)

install(DIRECTORY ${PROJECT_SOURCE_DIR}/sql/gate ${PROJECT_SOURCE_DIR}/sql/fileserver ${PROJECT_SOURCE_DIR}/sql/royalty
  DESTINATION share/leasehold/sql COMPONENT tools)
install(FILES ${PROJECT_SOURCE_DIR}/sql/mysql/gate.sql ${PROJECT_SOURCE_DIR}/sql/mysql/effects.sql DESTINATION share/leasehold/sql/mysql COMPONENT tools)
install(DIRECTORY ${PROJECT_SOURCE_DIR}/schemas DESTINATION share/leasehold COMPONENT tools)
install(FILES ${PROJECT_SOURCE_DIR}/asyncapi.yaml DESTINATION share/leasehold COMPONENT tools)

# ---- the audit ----

set(audit ${CMAKE_CURRENT_BINARY_DIR}/audit)
file(GLOB_RECURSE audit_sources CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/audit/src/*.java)
add_custom_command(OUTPUT ${audit}/lease-audit.jar WORKING_DIRECTORY ${PROJECT_SOURCE_DIR}/audit
  COMMAND ${CMAKE_COMMAND} -E rm -rf ${audit}
  COMMAND umask 022 # a jar records the modes of its files
  COMMAND mvn --quiet --batch-mode -Doutput=${audit} package
  COMMAND ./lease-audit --help > ${audit}/help
  COMMAND ./lease-audit --version > ${audit}/version
  DEPENDS ${audit_sources} ${PROJECT_SOURCE_DIR}/audit/pom.xml VERBATIM)
add_custom_target(audit_jar ALL DEPENDS ${audit}/lease-audit.jar)
install(PROGRAMS ${PROJECT_SOURCE_DIR}/audit/lease-audit TYPE BIN COMPONENT audit)
install(FILES ${audit}/lease-audit.jar ${audit}/help ${audit}/version DESTINATION share/leasehold/audit COMPONENT audit)
install(DIRECTORY ${audit}/lib DESTINATION share/leasehold/audit COMPONENT audit)

# ---- what needs what ----

# What the programs are linked with is added by dpkg-shlibdeps.
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS ON)
set(CPACK_DEBIAN_DEVELOPMENT_PACKAGE_SHLIBDEPS OFF)
set(CPACK_DEBIAN_AUDIT_PACKAGE_SHLIBDEPS OFF)
# Only recommended, because Java is often installed without a package.
set(CPACK_DEBIAN_AUDIT_PACKAGE_RECOMMENDS "java25-runtime-headless")
set(CPACK_DEBIAN_COORDINATOR_PACKAGE_DEPENDS adduser)
set(CPACK_DEBIAN_COORDINATOR_PACKAGE_RECOMMENDS "leasehold-tools (= ${PROJECT_VERSION})")
set(CPACK_DEBIAN_WORKER_PACKAGE_DEPENDS adduser)
set(CPACK_DEBIAN_TOOLS_PACKAGE_DEPENDS adduser)
# The libraries are those that lease-worker.pc requires.
set(CPACK_DEBIAN_DEVELOPMENT_PACKAGE_DEPENDS
  "liblease-worker0 (= ${PROJECT_VERSION}), librdkafka-dev (>= 2.0.2), libjansson-dev (>= 2.14), libssl-dev")
set(CPACK_DEBIAN_LIBRARY_PACKAGE_CONTROL_EXTRA ${CMAKE_CURRENT_SOURCE_DIR}/triggers)

set(CPACK_GENERATOR DEB)
set(CPACK_DEB_COMPONENT_INSTALL ON)
set(CPACK_COMPONENTS_GROUPING IGNORE)
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_GENERATE_SHLIBS ON)
set(CPACK_DEBIAN_PACKAGE_GENERATE_SHLIBS_POLICY ">=")
set(CPACK_DEBIAN_PACKAGE_CONTROL_STRICT_PERMISSION ON)
# Whoever hands packages on puts an address of theirs here: cpack -D CPACK_DEBIAN_PACKAGE_MAINTAINER='…'
set(CPACK_DEBIAN_PACKAGE_MAINTAINER "Leasehold <root@localhost>")
set(CPACK_STRIP_FILES ON)
set(CPACK_VERBATIM_VARIABLES ON)
set(CPACK_POST_BUILD_SCRIPTS ${CMAKE_CURRENT_SOURCE_DIR}/finish.cmake)
include(CPack)
