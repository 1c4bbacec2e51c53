# SQL by itself: the rules as a table, lanes against each other, rights. Needs a server ($LEASE_TEST_DATABASE).
find_program(DEBIAN_PYTHON NAMES python3 PATHS /usr/bin NO_DEFAULT_PATH REQUIRED)
file(GLOB programs CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/test_*.py)
foreach(source IN LISTS programs)
  get_filename_component(name ${source} NAME_WE)
  add_test(NAME sql.${name} COMMAND ${DEBIAN_PYTHON} -m pytest -q -p no:cacheprovider ${source})
  set_tests_properties(sql.${name} PROPERTIES LABELS sql TIMEOUT 600 COST 20)
  label_if_slow(sql.${name} ${source})
endforeach()
