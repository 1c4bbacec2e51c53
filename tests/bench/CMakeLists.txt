# The benchmarks' worker program; bench.py runs it and prints the table. One small run of it is a test, so that it keeps working.
file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.c)
list(REMOVE_ITEM sources ${CMAKE_CURRENT_SOURCE_DIR}/idle_worker.c ${CMAKE_CURRENT_SOURCE_DIR}/caller.c)
add_executable(lease-bench ${sources})
target_link_libraries(lease-bench PRIVATE lease_coordinator_core)
add_executable(bench-worker idle_worker.c)
target_link_libraries(bench-worker PRIVATE lease_worker_core)
add_executable(bench-caller caller.c)
target_link_libraries(bench-caller PRIVATE lease_worker_core)
