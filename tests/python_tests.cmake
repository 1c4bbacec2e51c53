# Tests in Python on real parts, with a client stack of their own: every test_*.py below this folder.
# Each says in its first lines how ctest runs it:
#   # ctest: LABEL kafka TIMEOUT 120 TAKES 20
# The label `sanitize` adds it to `./dev test sanitize`, and `long` keeps it out of that.
# A file without `long` gets the label `slow`, unless default_suite.txt lists all of its tests.
# TAKES says in seconds about how long it runs, if that
# is ten or more: the longest are started first, so that in the end no processor waits for one of them. Behind it, if need be:
# BUSY: it works more than it waits, so it counts for two of those that run at a time (see run_tests in dev);
# ALONE: it needs the whole machine, so nothing runs beside it.
set(pytest /usr/bin/python3 -m pytest -q -x -p no:cacheprovider --tb=short)
include(default_suite.cmake)
file(GLOB_RECURSE files CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/test_*.py)
list(FILTER files EXCLUDE REGEX "/tests/(deploy/compose|checks/messages)/") # their own CMakeLists.txt adds these
foreach(file IN LISTS files)
  get_filename_component(name ${file} NAME_WE)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${file})
  file(STRINGS ${file} line LIMIT_COUNT 1 REGEX "^# ctest: LABEL [a-z,-]+ TIMEOUT [0-9]+( TAKES [0-9]+)?( BUSY| ALONE)?$")
  if(NOT line MATCHES "LABEL ([a-z,-]+) TIMEOUT ([0-9]+)( TAKES ([0-9]+))?( BUSY| ALONE)?$")
    message(FATAL_ERROR "${file} has no line like '# ctest: LABEL kafka TIMEOUT 120'")
  endif()
  string(REPLACE "," ";" labels ${CMAKE_MATCH_1})
  set(timeout ${CMAKE_MATCH_2})
  set(takes 5)
  if(CMAKE_MATCH_3)
    set(takes ${CMAKE_MATCH_4})
  endif()
  set(is_alone OFF)
  set(places 1)
  if(CMAKE_MATCH_5 STREQUAL " ALONE")
    set(is_alone ON)
  elseif(CMAKE_MATCH_5 STREQUAL " BUSY")
    set(places 2)
  endif()
  if(LEASE_SANITIZE OR LEASE_SANITIZE_THREADS)
    math(EXPR timeout "${timeout} * 2")
  endif()
  if(NOT LEASE_SANITIZE)
    list(REMOVE_ITEM labels sanitize)
  endif()
  list(GET labels 0 label)
  set(properties TIMEOUT ${timeout} COST ${takes} PROCESSORS ${places} RUN_SERIAL ${is_alone} ENVIRONMENT PYTHONDONTWRITEBYTECODE=1)
  file(STRINGS ${file} has_slow_part LIMIT_COUNT 1 REGEX "pytest\\.mark\\.slow")
  if(NOT "long" IN_LIST labels AND (has_slow_part OR NOT file IN_LIST default_files))
    list(APPEND labels slow)
  endif()
  add_test(NAME ${label}.${name} COMMAND ${pytest} ${file})
  set_tests_properties(${label}.${name} PROPERTIES LABELS "${labels}" ${properties})
endforeach()
