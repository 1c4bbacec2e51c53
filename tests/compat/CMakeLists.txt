include(../python_tests.cmake)
