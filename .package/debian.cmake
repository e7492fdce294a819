# Run by cpack when the package's files are together, before it makes the package of them.
cmake_policy(VERSION 3.25)
set(here ${CMAKE_CURRENT_LIST_DIR})
set(root ${CPACK_TEMPORARY_INSTALL_DIRECTORY})
set(ENV{DESTDIR}) # file(INSTALL) would add it
set(doc ${root}/usr/share/doc/pactfs)
file(INSTALL ${here}/pactd.conf DESTINATION ${root}/usr/share/pactfs)
file(INSTALL ${here}/updatedb.conf DESTINATION ${root}/usr/lib/systemd/system/plocate-updatedb.service.d RENAME pactfs.conf)
file(INSTALL ${here}/copyright DESTINATION ${doc})
file(RENAME ${root}/usr/share/zsh/site-functions ${root}/usr/share/zsh/vendor-completions)
# The license is one that Debian has already, and pages of the manual are compressed there.
file(REMOVE ${doc}/LICENSE)
string(TIMESTAMP now "%a, %d %b %Y %H:%M:%S +0000" UTC)
file(WRITE ${doc}/changelog
     "pactfs (${CPACK_PACKAGE_VERSION}) unstable; urgency=medium\n\n  * See /usr/share/doc/pactfs/RELEASES.md.\n\n -- ${CPACK_PACKAGE_CONTACT}  ${now}\n")
file(GLOB pages ${root}/usr/share/man/man*/*.[0-9])
execute_process(COMMAND gzip -9nf ${pages} ${doc}/changelog COMMAND_ERROR_IS_FATAL ANY)
