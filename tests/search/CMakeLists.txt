# The exhaustive search: main.c says how to run it, and searches.c has the bounds.
# The program has its own build of Zab, with the bugs that can be planted and with all assertions.
file(GLOB search_sources CONFIGURE_DEPENDS *.c ${PROJECT_SOURCE_DIR}/replica/zab/*.c)
add_executable(zab_search ${search_sources})
target_compile_definitions(zab_search PRIVATE PACT_PLANT)
target_compile_options(zab_search PRIVATE -UPACT_CHECKS -DPACT_CHECKS=1)
if(CMAKE_BUILD_TYPE MATCHES "^Rel" AND NOT PACT_SANITIZE)
  target_compile_options(zab_search PRIVATE -O2)
  target_compile_options(pact_zab_shell PRIVATE -O2)
endif()
target_link_libraries(zab_search PRIVATE pact_zab_shell PkgConfig::XXHASH)
target_link_options(zab_search PRIVATE LINKER:--wrap=__assert_fail)

set(DEFAULT_labels search default)
set(CI_labels search long)
set(SOAK_labels search soak)
set(row "^ *[{](DEFAULT|CI|SOAK)[(]([a-z_]+)[)]")
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS searches.c)
file(STRINGS searches.c rows REGEX ${row})
foreach(line ${rows})
  string(REGEX MATCH ${row} matched "${line}")
  add_test(NAME search.${CMAKE_MATCH_2} COMMAND zab_search ${CMAKE_MATCH_2})
  set_tests_properties(search.${CMAKE_MATCH_2} PROPERTIES LABELS "${${CMAKE_MATCH_1}_labels}" TIMEOUT 3600
                                                          ENVIRONMENT "${sanitizer_environment}")
endforeach()

# The sanitizers watch one small search.
set_property(TEST search.full_disk APPEND PROPERTY LABELS sample essential)
add_dependencies(sample zab_search)

# A planted bug can end a move by an assertion, which leaks that move's memory.
if(NOT PACT_SANITIZE)
  add_test(NAME search.planted COMMAND zab_search planted)
  set_tests_properties(search.planted PROPERTIES LABELS "search;default" TIMEOUT 600)
endif()

add_test(NAME search.replay COMMAND zab_search MINORITY write:1 sync:1)
set_tests_properties(search.replay PROPERTIES LABELS "search;default" PASS_REGULAR_EXPRESSION "sync:1\n.*WRONG: Majority")

# The mutants have a build of their own.
if(NOT PACT_SANITIZE)
  add_test(NAME search.mutants COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/mutants/run.py ${CMAKE_CURRENT_BINARY_DIR}/mutants)
  set_tests_properties(search.mutants PROPERTIES LABELS "${SOAK_labels}" TIMEOUT 10800 ENVIRONMENT PYTHONDONTWRITEBYTECODE=1)
endif()
