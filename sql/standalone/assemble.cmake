# Writes the standalone guard as one file: this folder's parts, and the files that it shares with the coordinator's guard.
#   cmake -DOUTPUT=… -P assemble.cmake
set(sql ${CMAKE_CURRENT_LIST_DIR}/..)
set(guard functions/guard/R__guard)
set(side functions/guard/side_rows/R__guard)
set(text "")
foreach(part standalone/tables functions/R__base_time ${guard}_catalog ${guard}_checks ${guard}_rules ${side}_members
             ${side}_side_damage ${side}_side_edits ${side}_side_links ${side}_side_objects ${side}_side_repeats
             ${side}_side_starts ${side}_side_texts ${side}_side_triggers ${guard}_registration ${guard}_queries
             ${guard}_tables_related ${guard}_fenced_tables standalone/host ${guard}_view_protection standalone/queuing
             standalone/pins ${guard}_sessions standalone/reports)
  file(READ ${sql}/${part}.sql content)
  # Here everything belongs to whoever loads the file.
  string(REGEX REPLACE "(SET LOCAL ROLE lease_owner|RESET ROLE);\n" "" content "${content}")
  string(APPEND text "${content}\n")
endforeach()
file(WRITE ${OUTPUT} "${text}")
