cmake_minimum_required(VERSION 4.4)
project(leasehold VERSION 0.10.0 LANGUAGES C)

if(CMAKE_C_COMPILER_ID STREQUAL "GNU" AND CMAKE_C_COMPILER_VERSION VERSION_LESS 16)
  message(FATAL_ERROR "Leasehold needs GCC 16 or later, but ${CMAKE_C_COMPILER} is version ${CMAKE_C_COMPILER_VERSION}")
endif()
set(CMAKE_C_STANDARD 23)
set(CMAKE_C_STANDARD_REQUIRED ON)
set(CMAKE_C_EXTENSIONS ON)
set(CMAKE_POSITION_INDEPENDENT_CODE ON)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
if(NOT CMAKE_BUILD_TYPE)
  set(CMAKE_BUILD_TYPE RelWithDebInfo)
endif()

option(LEASE_CRASH_POINTS "Compile the named crash points in (tests only)" OFF)
option(LEASE_SANITIZE "Build with the address and undefined-behaviour sanitizers" OFF)
option(LEASE_SANITIZE_THREADS "Build with the thread sanitizer" OFF)
option(LEASE_FUZZ "Build the fuzz targets for libFuzzer, with sanitizers (clang; ./dev fuzz)" OFF)
option(LEASE_TESTS "Build the tests" ON)
option(LEASE_SYSTEM_TESTS "Also build the programs of the tests that need servers, which ./dev provides" OFF)
option(LEASE_PACKAGES "Make Debian packages of it (./dev package)" OFF)

if(LEASE_PACKAGES)
  set(CMAKE_INSTALL_PREFIX /usr)
endif()
# The package (deploy/packages/) that what is installed belongs to, where a folder says nothing else.
set(CMAKE_INSTALL_DEFAULT_COMPONENT_NAME tools)

find_package(PkgConfig REQUIRED)
find_package(Threads REQUIRED)

# Defines the target PkgConfig::NAME. It asks pkg-config at every configuration: CMake passes -isystem flags differently when it
# takes them from its cache, so the second build would compile everything again.
macro(require_libraries name)
  unset(${name}_FOUND CACHE)
  pkg_check_modules(${name} REQUIRED IMPORTED_TARGET ${ARGN})
endmacro()
require_libraries(LEASE_DEPS libpq "rdkafka>=2.0.2" "jansson>=2.14" inih libmicrohttpd libcrypto zlib)

# One home for the flags: every target of ours links lease_flags.
add_library(lease_flags INTERFACE)
target_compile_options(lease_flags INTERFACE
  -Wall -Wextra -Wshadow -Wconversion -Wstrict-prototypes -Wmissing-prototypes
  -Wformat=2 -Wvla -Werror -fstack-protector-strong -fno-omit-frame-pointer)
# Assertions guard what only a bug can break and stay on in every build.
target_compile_options(lease_flags INTERFACE -UNDEBUG)
target_include_directories(lease_flags INTERFACE ${PROJECT_SOURCE_DIR})
target_link_options(lease_flags INTERFACE -Wl,-z,relro,-z,now)
if(LEASE_SANITIZE)
  target_compile_options(lease_flags INTERFACE -fsanitize=address,undefined -fno-sanitize-recover=undefined)
  # With its own library UBSan reports to stderr alone, whatever UBSAN_OPTIONS says.
  target_link_options(lease_flags INTERFACE -fsanitize=address,undefined -static-libubsan)
elseif(LEASE_SANITIZE_THREADS)
  target_compile_options(lease_flags INTERFACE -fsanitize=thread)
  target_link_options(lease_flags INTERFACE -fsanitize=thread)
  target_sources(lease_flags INTERFACE
    $<$<STREQUAL:$<TARGET_PROPERTY:TYPE>,EXECUTABLE>:${PROJECT_SOURCE_DIR}/tests/support/c11_threads.c>)
elseif(LEASE_FUZZ)
  target_compile_options(lease_flags INTERFACE -fsanitize=fuzzer-no-link,address,undefined -fno-sanitize-recover=undefined)
  target_link_options(lease_flags INTERFACE -fsanitize=address,undefined)
elseif(NOT CMAKE_BUILD_TYPE STREQUAL "Debug")
  target_compile_definitions(lease_flags INTERFACE _FORTIFY_SOURCE=2)
endif()
if(LEASE_PACKAGES)
  # Assertions name their files: by the same names wherever this is built.
  target_compile_options(lease_flags INTERFACE -ffile-prefix-map=${PROJECT_SOURCE_DIR}/= -ffile-prefix-map=${PROJECT_BINARY_DIR}/=)
endif()
if(LEASE_CRASH_POINTS)
  target_compile_definitions(lease_flags INTERFACE LEASE_CRASH_POINTS=1)
endif()
target_compile_definitions(lease_flags INTERFACE _GNU_SOURCE LEASE_VERSION="${PROJECT_VERSION}")
target_link_libraries(lease_flags INTERFACE PkgConfig::LEASE_DEPS Threads::Threads)

add_subdirectory(common)
add_subdirectory(worker)
add_subdirectory(worker/effects)
add_subdirectory(worker/program)
add_subdirectory(worker/daemon)
add_subdirectory(worker/royalty)
add_subdirectory(coordinator)
add_custom_target(programs DEPENDS leasectl lease-coordinator lease-worker lease-royalty)

# Pages for man(1), which the programs write themselves from the tables that they work by.
include(GNUInstallDirs)
set(manual ${PROJECT_BINARY_DIR}/man)
add_custom_command(OUTPUT ${manual}/made
  COMMAND ${CMAKE_COMMAND} -E rm -rf ${manual}/man1
  COMMAND ${CMAKE_COMMAND} -E make_directory ${manual}/man1
  COMMAND leasectl --man-pages ${manual}/man1
  COMMAND lease-coordinator --man-page > ${manual}/man1/lease-coordinator.1
  COMMAND lease-worker --man-page > ${manual}/man1/lease-worker.1
  COMMAND lease-royalty --man-page > ${manual}/man1/lease-royalty.1
  COMMAND ${CMAKE_COMMAND} -E touch ${manual}/made
  DEPENDS leasectl lease-coordinator lease-worker lease-royalty VERBATIM COMMENT "Writing the manual")
add_custom_target(manual ALL DEPENDS ${manual}/made)
install(DIRECTORY ${manual}/man1 DESTINATION ${CMAKE_INSTALL_MANDIR})

# A program in Java, which its launcher compiles at the first use: it must not share anything with the above, not even the build.
file(CREATE_LINK ${PROJECT_SOURCE_DIR}/audit/lease-audit ${PROJECT_BINARY_DIR}/lease-audit SYMBOLIC)
if(LEASE_TESTS)
  enable_testing()
  add_subdirectory(tests)
endif()
if(LEASE_PACKAGES)
  add_subdirectory(deploy/packages)
endif()
