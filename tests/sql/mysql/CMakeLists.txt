# This folder's tests again, on each version of MySQL from conda-forge. Debezium's test chooses its own server.
# In `./dev test slow`, the versions divide the files; see support/spread.py.
set(versions 8.0 8.4 9.6)
list(LENGTH versions shares)
foreach(version IN LISTS versions)
  list(FIND versions ${version} share)
  add_test(NAME mysql.version_${version}
    COMMAND /usr/bin/python3 -m pytest -q -x -p no:cacheprovider --tb=short --ignore test_mysql_debezium.py .
    WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
  set_tests_properties(mysql.version_${version} PROPERTIES LABELS "mysql;slow" TIMEOUT 3600 COST 1000
    ENVIRONMENT "PYTHONDONTWRITEBYTECODE=1;LEASE_TEST_MYSQL=${version};LEASE_TEST_SHARE=${share}/${shares}")
endforeach()
