# The official CloudEvents SDKs at their default settings.
include(../python_tests.cmake)
