# The C, Java and Python clients and the Spring Boot starter on the real system.
include(../python_tests.cmake)
