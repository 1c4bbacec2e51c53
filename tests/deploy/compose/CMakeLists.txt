# The compose file on an engine of the test's own; see README.md. Making everything for the first time takes some minutes.
# one_story(NAME FILE LABELS TIMEOUT COST)
function(one_story name file labels timeout cost)
  add_test(NAME ${name}
    COMMAND /usr/bin/python3 -m pytest --quiet --capture=no --exitfirst -p no:cacheprovider ${file}
    WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
  # One at a time: the longer one has the images for longer than the other may wait.
  set_tests_properties(${name} PROPERTIES LABELS "${labels}" TIMEOUT ${timeout} COST ${cost} RESOURCE_LOCK compose-images ENVIRONMENT PYTHONDONTWRITEBYTECODE=1)
endfunction()
one_story(compose test_compose.py "compose;long" 2400 140)
one_story(compose_logins test_image_logins.py "compose;long" 2400 100)
one_story(compose_outbox test_outbox.py "compose;long" 3600 150)
one_story(compose_royalties test_royalties.py "compose;long" 3600 300)
one_story(compose_system test_system.py "compose;long" 3600 600)
