# Builds the manual pages from the Markdown in docs/, and installs them with the documents.
find_program(LOWDOWN lowdown REQUIRED NO_CMAKE_FIND_ROOT_PATH)
find_program(AWK awk REQUIRED NO_CMAKE_FIND_ROOT_PATH)

set(docs ${PROJECT_SOURCE_DIR}/docs)
file(GLOB_RECURSE markdown CONFIGURE_DEPENDS ${docs}/*.md)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${docs}/man/contents)
file(STRINGS ${docs}/man/contents manuals REGEX "^pact")
list(TRANSFORM manuals REPLACE " .*" "")
file(MAKE_DIRECTORY ${PROJECT_BINARY_DIR}/man)
set(manual_files)
foreach(manual ${manuals})
  string(REGEX MATCH "[0-9]$" section ${manual})
  set(file ${PROJECT_BINARY_DIR}/man/${manual})
  add_custom_command(
    OUTPUT ${file}
    BYPRODUCTS ${file}.md ${file}.roff
    COMMAND ${AWK} -v manual=${manual} -v release=${PROJECT_VERSION} -f man/join.awk man/contents > ${file}.md
    COMMAND ${LOWDOWN} -s -Tman --out-no-smarty --parse-no-super --parse-no-autolink -o ${file}.roff ${file}.md
    COMMAND sed -E -z -f man/tidy.sed ${file}.roff > ${file}
    DEPENDS ${markdown} ${docs}/man/contents ${docs}/man/join.awk ${docs}/man/tidy.sed
    WORKING_DIRECTORY ${docs}
    VERBATIM)
  list(APPEND manual_files ${file})
  install(FILES ${file} DESTINATION ${CMAKE_INSTALL_MANDIR}/man${section})
endforeach()
add_custom_target(pact_manual DEPENDS ${manual_files})
# A build of only the three programs can be installed too.
add_dependencies(pactctl pact_manual)

install(FILES README.md RELEASES.md CONTRIBUTING.md SECURITY.md LICENSE DESTINATION ${CMAKE_INSTALL_DOCDIR})
install(DIRECTORY docs DESTINATION ${CMAKE_INSTALL_DOCDIR} PATTERN man EXCLUDE)
# The manual links to these pages.
foreach(directory examples fs proto replica tests tests/bench tests/legacy)
  file(GLOB pages ${directory}/*.md ${directory}/*.svg)
  install(FILES ${pages} DESTINATION ${CMAKE_INSTALL_DOCDIR}/${directory})
endforeach()
install(DIRECTORY examples/ansible examples/container examples/helm examples/kubernetes examples/monitoring examples/systemd DESTINATION ${CMAKE_INSTALL_DOCDIR}/examples)
