# leasectl's digest, without the rest of it.
add_executable(digest_probe digest_probe.c ${PROJECT_SOURCE_DIR}/coordinator/cli/run/digest.c)
target_link_libraries(digest_probe PRIVATE lease_report)
