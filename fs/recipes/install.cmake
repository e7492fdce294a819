# Makes each recipe a link to the program pactfs-recipes, in the build directory and in an installation. The prefix pactfs- avoids
# the names of other programs, such as Debian's barrier.
set(table ${CMAKE_CURRENT_LIST_DIR}/table.c)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${table})
file(STRINGS ${table} recipes REGEX "[.]name = \"")
list(TRANSFORM recipes REPLACE ".*\"(.*)\".*" "\\1")
file(RELATIVE_PATH from_examples ${CMAKE_INSTALL_FULL_DOCDIR}/examples ${CMAKE_INSTALL_FULL_BINDIR})
file(MAKE_DIRECTORY ${PROJECT_BINARY_DIR}/links)

function(install_link target link destination)
  file(CREATE_LINK ${target} ${PROJECT_BINARY_DIR}/${link} SYMBOLIC)
  install(FILES ${PROJECT_BINARY_DIR}/${link} DESTINATION ${destination})
endfunction()

foreach(name ${recipes})
  install_link(pactfs-recipes pactfs-${name} ${CMAKE_INSTALL_BINDIR})
  install_link(${from_examples}/pactfs-${name} links/${name} ${CMAKE_INSTALL_DOCDIR}/examples)
  install_link(pactfs-recipes.1 man/pactfs-${name}.1 ${CMAKE_INSTALL_MANDIR}/man1)
endforeach()
# A build of only the three programs has the recipes too.
add_dependencies(pactctl pactfs-recipes)

install(FILES examples/basic/counter.c examples/basic/FairLock.java examples/basic/fair_lock.go
        DESTINATION ${CMAKE_INSTALL_DOCDIR}/examples/basic)
install(PROGRAMS examples/basic/fair-lock examples/basic/fair_lock.py examples/basic/elect examples/basic/register
                 examples/basic/watch.py
        DESTINATION ${CMAKE_INSTALL_DOCDIR}/examples/basic)
