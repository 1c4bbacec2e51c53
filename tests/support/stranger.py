"""A stranger's program that uses liblease-worker, and its CMake project: what is installed must do for them."""

PROGRAM = """
#include <lease_worker.h>
#include <stdio.h>
static char *buf_append(void) { return NULL; } /* a name that the library has inside */
int main(void) {
    struct lease_worker_options options;
    struct lease_worker *worker = NULL;
    struct lease_error error;
    lease_worker_options_init(&options);
    if (buf_append() != NULL || lease_worker_start(&options, &worker, &error))
        return 1;
    puts(error.code);
    return 0;
}
"""
SAYS = "options\n"
CMAKE = """
cmake_minimum_required(VERSION 4.4)
project(stranger C CXX)
find_package(lease-worker 0.1 REQUIRED)
add_executable(shared program.c)
target_link_libraries(shared lease-worker::lease-worker)
add_executable(static program.c)
target_link_libraries(static lease-worker::static)
add_executable(plus program.cpp)
target_link_libraries(plus lease-worker::lease-worker)
"""


def settle(folder):
    """Writes the project into a folder."""
    for name, text in (("program.c", PROGRAM), ("program.cpp", PROGRAM), ("CMakeLists.txt", CMAKE)):
        (folder / name).write_text(text, encoding="ascii")
