# CPack's last step, on the packages that it has just made: the same bytes each time, and the bill of materials.
execute_process(COMMAND ${CMAKE_CURRENT_LIST_DIR}/settle ${CPACK_PACKAGE_FILES} COMMAND_ERROR_IS_FATAL ANY)
execute_process(COMMAND python3 ${CMAKE_CURRENT_LIST_DIR}/sbom.py --build ${CPACK_PACKAGE_DIRECTORY} ${CPACK_PACKAGE_FILES}
  COMMAND_ERROR_IS_FATAL ANY)
