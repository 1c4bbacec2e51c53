# ctest runs the unit tests, which need no server. ./dev also builds the programs that the tests in Python use.
if(NOT LEASE_SYSTEM_TESTS)
  add_subdirectory(unit)
  return()
endif()

# A folder has a CMakeLists.txt of its own if it builds programs.
file(GLOB_RECURSE parts CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} ${CMAKE_CURRENT_SOURCE_DIR}/CMakeLists.txt)
list(REMOVE_ITEM parts CMakeLists.txt)
foreach(part IN LISTS parts)
  get_filename_component(folder ${part} DIRECTORY)
  add_subdirectory(${folder})
endforeach()
