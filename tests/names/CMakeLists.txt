# Users' own names and files, through every part.
include(../python_tests.cmake)
