# What the reference worker does to the world: files, deliveries. Knows nothing of Kafka.
require_libraries(LEASE_CURL "libcurl>=7.85")
file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.c)
add_library(lease_effects STATIC ${sources})
target_link_libraries(lease_effects PUBLIC lease_common PRIVATE PkgConfig::LEASE_CURL)
