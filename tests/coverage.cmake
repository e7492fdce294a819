# The options of a build with PACT_COVERAGE. tests/coverage reads the counters.
#
# The tests kill most mounts and replicas, and gcov writes its counters only at exit. With %c, clang keeps the counters in
# a mapped file instead. With %m, all processes of one program share that file, so the updates must be atomic.
if(NOT CMAKE_C_COMPILER_ID MATCHES Clang)
  message(FATAL_ERROR "PACT_COVERAGE needs clang: configure with --preset coverage")
endif()
set(counters -fprofile-instr-generate=${CMAKE_BINARY_DIR}/counters/%m%c.profraw)
set(is_product $<STREQUAL:$<TARGET_PROPERTY:SOURCE_DIR>,${PROJECT_SOURCE_DIR}>)
# A test's own code counts too, because %m is a hash of what counts, and must differ between the programs.
set(counts $<OR:${is_product},$<STREQUAL:$<TARGET_PROPERTY:TYPE>,EXECUTABLE>>)
foreach(option ${counters} -fcoverage-mapping -fprofile-update=atomic "SHELL:-mllvm -runtime-counter-relocation")
  add_compile_options("$<${counts}:${option}>")
endforeach()
add_link_options(${counters})
