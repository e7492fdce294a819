# Debian packages: `cmake --build DIR --target package`. dpkg-shlibdeps (dpkg-dev) finds what the programs need.
set(CPACK_GENERATOR DEB)
set(CPACK_PACKAGE_NAME pactfs)
# Who builds packages for others names themselves, as for Debian's own tools.
set(CPACK_PACKAGE_CONTACT "pactfs <pactfs@example.com>")
if(DEFINED ENV{DEBEMAIL})
  set(CPACK_PACKAGE_CONTACT "$ENV{DEBFULLNAME} <$ENV{DEBEMAIL}>")
endif()
set(CPACK_PACKAGE_DESCRIPTION_SUMMARY "filesystem that hosts agree on: coordination for clusters")
set(CPACK_DEBIAN_PACKAGE_DESCRIPTION
    "A small, replicated, strictly ordered tree that every host mounts:
configuration, leader election, locks and queues, as files and directories.
Programs that know nothing of it coordinate through flock, mkdir and inotify,
and ZooKeeper's own clients can connect.
.
It has the replica daemon pactd, the mount pactfs and the tool pactctl.")
set(CPACK_STRIP_FILES ON)
set(CPACK_SET_DESTDIR ON)
set(CPACK_INSTALL_PREFIX /usr)
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_SECTION admin)
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS ON)
set(CPACK_DEBIAN_PACKAGE_DEPENDS "adduser, fuse3")
set(CPACK_DEBIAN_PACKAGE_RECOMMENDS "inotify-tools, libsasl2-modules, libsasl2-modules-gssapi-mit")
set(scripts ${CMAKE_CURRENT_LIST_DIR}/scripts)
set(CPACK_DEBIAN_PACKAGE_CONTROL_EXTRA ${scripts}/postinst ${scripts}/prerm ${scripts}/postrm)
set(CPACK_DEBIAN_PACKAGE_CONTROL_STRICT_PERMISSION ON)
# This script adds what only a package has: the first pactd.conf, and the documents that Debian requires.
set(CPACK_PRE_BUILD_SCRIPTS ${CMAKE_CURRENT_LIST_DIR}/debian.cmake)
include(CPack)
