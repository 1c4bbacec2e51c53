# The reference model against lease.apply. Needs a server ($LEASE_TEST_DATABASE) and nothing of ours but sql/.
file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.c)
add_executable(model_driver ${sources})
target_link_libraries(model_driver PRIVATE lease_flags)
target_compile_definitions(model_driver PRIVATE LEASE_SQL_FOLDER="${PROJECT_SOURCE_DIR}/sql")
