# The reference model against lease.apply. Needs a server ($LEASE_TEST_DATABASE) and nothing of ours but sql/.
file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.c)
add_executable(model_driver ${sources})
target_link_libraries(model_driver PRIVATE lease_flags)
target_compile_definitions(model_driver PRIVATE LEASE_SQL_FOLDER="${PROJECT_SOURCE_DIR}/sql")
add_test(NAME sql.model COMMAND model_driver --commands 10000)
set_tests_properties(sql.model PROPERTIES LABELS "sql;default" TIMEOUT 600 COST 10)
add_test(NAME sql.slow.model COMMAND model_driver)
set_tests_properties(sql.slow.model PROPERTIES LABELS "sql;slow" TIMEOUT 600 COST 120)
