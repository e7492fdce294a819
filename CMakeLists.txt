cmake_minimum_required(VERSION 3.25)
project(pactfs VERSION 1.0.0 LANGUAGES C)

set(CMAKE_C_STANDARD 11)
set(CMAKE_C_EXTENSIONS OFF)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
if(NOT CMAKE_BUILD_TYPE)
  set(CMAKE_BUILD_TYPE RelWithDebInfo)
endif()
# Asserts stay on in release too: a programmer's error must end the process, not go on with a wrong state.
foreach(type RELEASE RELWITHDEBINFO MINSIZEREL)
  string(REPLACE "-DNDEBUG" "" CMAKE_C_FLAGS_${type} "${CMAKE_C_FLAGS_${type}}")
endforeach()

option(PACT_TESTS "build the tests" ${PROJECT_IS_TOP_LEVEL})
option(PACT_WERROR "treat warnings as errors" OFF)
option(PACT_COVERAGE "measure the tests' coverage (gcov)" OFF)
option(PACT_FUZZ "build the libFuzzer programs (clang)" OFF)
option(PACT_BENCH "build the peers' benchmark programs (need the clients of ZooKeeper and libnghttp2)" OFF)
set(PACT_SANITIZE "" CACHE STRING "sanitizers: address,undefined or thread")
set(PACT_FUZZ_SECONDS 5 CACHE STRING "how long ctest runs each fuzzer")

add_compile_definitions(_GNU_SOURCE PACT_VERSION="${PROJECT_VERSION}")
# libfuse requires 64-bit offsets. The size of time_t must remain that of the system's libraries.
if(CMAKE_SIZEOF_VOID_P EQUAL 4)
  add_compile_definitions(_FILE_OFFSET_BITS=64)
endif()
add_compile_options(-Wall -Wextra -Wconversion -Wshadow -Wpedantic -fno-omit-frame-pointer)
if(PACT_WERROR)
  add_compile_options(-Werror)
endif()
if(PACT_SANITIZE)
  add_compile_options(-fsanitize=${PACT_SANITIZE} -fno-sanitize-recover=all)
  add_link_options(-fsanitize=${PACT_SANITIZE})
endif()
if(PACT_COVERAGE)
  add_compile_options(--coverage)
  add_link_options(--coverage)
endif()
if(PACT_FUZZ)
  if(NOT CMAKE_C_COMPILER_ID MATCHES Clang)
    message(FATAL_ERROR "PACT_FUZZ needs clang (libFuzzer): configure with -DCMAKE_C_COMPILER=clang")
  endif()
  add_compile_options(-fsanitize=fuzzer-no-link)
endif()

# Debian's hardening flags, as dpkg-buildflags gives them with hardening=+all. The sanitizers check more, and
# _FORTIFY_SOURCE would hide calls from them.
include(CheckCCompilerFlag)
include(CheckCSourceCompiles)
if(NOT PACT_SANITIZE)
  add_compile_options(-fPIE -fstack-protector-strong -Wformat -Werror=format-security)
  add_link_options(-pie LINKER:-z,relro,-z,now)
  # Each of these exists only for some processors.
  foreach(flag -fstack-clash-protection -fcf-protection -mbranch-protection=standard)
    string(MAKE_C_IDENTIFIER "has${flag}" has_flag)
    check_c_compiler_flag(${flag} ${has_flag})
    if(${has_flag})
      add_compile_options(${flag})
    endif()
  endforeach()
  # _FORTIFY_SOURCE needs optimisation. A level that the compiler or CFLAGS has chosen already stays.
  set(CMAKE_TRY_COMPILE_CONFIGURATION ${CMAKE_BUILD_TYPE})
  unset(wants_fortify CACHE)
  check_c_source_compiles("#if !defined __OPTIMIZE__ || defined _FORTIFY_SOURCE\n#error\n#endif\nint main(void) { return 0; }"
                          wants_fortify)
  if(wants_fortify)
    add_compile_definitions(_FORTIFY_SOURCE=2)
  endif()
endif()

# Optimising pactd and pactfs as a whole takes 3 to 5 % off a write. The objects have machine code as well, so that pactctl
# and the many tests link as quickly as without; only gcc can make such objects.
if(CMAKE_C_COMPILER_ID STREQUAL GNU AND CMAKE_BUILD_TYPE MATCHES "^Rel" AND NOT PACT_SANITIZE AND NOT PACT_COVERAGE)
  set(whole_program -flto=auto -ffat-lto-objects)
  add_compile_options(${whole_program})
endif()

find_package(PkgConfig REQUIRED)
find_package(Threads REQUIRED)
pkg_check_modules(FUSE REQUIRED IMPORTED_TARGET fuse3>=3.14)
pkg_check_modules(PROTOBUF_C REQUIRED IMPORTED_TARGET libprotobuf-c>=1.4)
pkg_check_modules(NANOMSG REQUIRED IMPORTED_TARGET nanomsg)
pkg_check_modules(UV REQUIRED IMPORTED_TARGET libuv)
pkg_check_modules(SODIUM REQUIRED IMPORTED_TARGET libsodium)
pkg_check_modules(JANSSON REQUIRED IMPORTED_TARGET jansson)
pkg_check_modules(XXHASH REQUIRED IMPORTED_TARGET libxxhash)
pkg_check_modules(MICROHTTPD REQUIRED IMPORTED_TARGET libmicrohttpd)
pkg_check_modules(ARCHIVE REQUIRED IMPORTED_TARGET libarchive)
pkg_check_modules(ZLIB REQUIRED IMPORTED_TARGET zlib)
pkg_check_modules(SNAPPY REQUIRED IMPORTED_TARGET snappy)
pkg_check_modules(SECCOMP REQUIRED IMPORTED_TARGET libseccomp>=2.5.2)
pkg_check_modules(OPENSSL REQUIRED IMPORTED_TARGET openssl>=1.1.1)
find_program(PROTOC_C protoc-c REQUIRED)

# fuse_lowlevel_notify_expire_entry takes flags as a fifth argument in libfuse 3.14, and none in later versions. The
# check is not cached, since libfuse may be upgraded under a build directory.
set(CMAKE_REQUIRED_LIBRARIES PkgConfig::FUSE)
unset(expire_has_flags CACHE)
check_c_source_compiles([[
#define FUSE_USE_VERSION 314
#include <fuse_lowlevel.h>
int main(void) { return fuse_lowlevel_notify_expire_entry(0, 0, "", 0, FUSE_LL_EXPIRE_ONLY); }]] expire_has_flags)
unset(CMAKE_REQUIRED_LIBRARIES)

# pact_library(NAME FOLDER LIBRARY...): each folder is one library, which uses only libraries that stand before it.
# tests/unit/layers.sh checks the includes, and tests/unit/circles.sh checks the calls.
function(pact_library name folder)
  file(GLOB sources CONFIGURE_DEPENDS ${folder}/*.c)
  add_library(${name} STATIC ${sources})
  target_include_directories(${name} PUBLIC ${PROJECT_SOURCE_DIR})
  target_link_libraries(${name} PUBLIC ${ARGN})
endfunction()

# protobuf's generated code; only proto/codec*.c may include it.
set(generated ${CMAKE_CURRENT_BINARY_DIR}/generated/proto)
file(MAKE_DIRECTORY ${generated})
add_custom_command(
  OUTPUT ${generated}/pact.pb-c.c ${generated}/pact.pb-c.h
  COMMAND ${PROTOC_C} --proto_path=${PROJECT_SOURCE_DIR}/proto --c_out=${generated} pact.proto
  DEPENDS proto/pact.proto)
add_library(pact_protobuf STATIC ${generated}/pact.pb-c.c)
target_compile_options(pact_protobuf PRIVATE -w)
target_include_directories(pact_protobuf SYSTEM PUBLIC ${CMAKE_CURRENT_BINARY_DIR}/generated)
target_link_libraries(pact_protobuf PUBLIC PkgConfig::PROTOBUF_C)

pact_library(pact_base proto/base)
pact_library(pact_jute proto/jute pact_base)
pact_library(pact_os replica/os pact_base PkgConfig::SECCOMP Threads::Threads)
pact_library(pact_zab replica/zab pact_base)
pact_library(pact_proto proto pact_base)
target_link_libraries(pact_proto PRIVATE pact_protobuf)
pact_library(pact_store replica/store pact_proto)
pact_library(pact_link replica/net/link pact_proto pact_os PkgConfig::SODIUM)
pact_library(pact_net replica/net pact_link PkgConfig::NANOMSG)

pact_library(pact_state_base replica/state/base pact_base)
pact_library(pact_state replica/state pact_state_base)
pact_library(pact_access replica/state/access pact_state)
pact_library(pact_apply replica/state/apply pact_access)
pact_library(pact_load replica/state/load pact_apply)
pact_library(pact_view replica/view pact_load)
pact_library(pact_backup replica/backup pact_load)

pact_library(pact_zk_convert replica/zk/convert pact_jute pact_load PkgConfig::OPENSSL)
pact_library(pact_zk_watch replica/zk/watch pact_zk_convert)
pact_library(pact_zk replica/zk pact_zk_watch)
pact_library(pact_zk_port replica/zk/port pact_zk PkgConfig::UV)

pact_library(pact_runtime_core replica/runtime/core pact_zab pact_view pact_store pact_net PkgConfig::UV)
pact_library(pact_runtime_history replica/runtime/history pact_runtime_core pact_backup)
pact_library(pact_runtime_leader replica/runtime/leader pact_runtime_history)
pact_library(pact_runtime_zookeeper replica/runtime/zookeeper pact_runtime_leader pact_zk_port)
pact_library(pact_runtime_mounts replica/runtime/mounts pact_runtime_zookeeper)
pact_library(pact_runtime_http replica/runtime/http pact_runtime_zookeeper PkgConfig::MICROHTTPD)
pact_library(pact_runtime_ensemble replica/runtime/ensemble pact_runtime_mounts)
pact_library(pact_replica replica/runtime pact_runtime_ensemble pact_runtime_http)

pact_library(pact_learner fs/client/learner pact_view)
pact_library(pact_client_text fs/client/text pact_load pact_os)
pact_library(pact_diff fs/client/diff pact_view)
pact_library(pact_client fs/client pact_learner pact_client_text pact_diff pact_net)

pact_library(pact_mount_base fs/mount/base pact_client PkgConfig::FUSE)
pact_library(pact_mount_processes fs/mount/processes pact_mount_base)
pact_library(pact_mount_past fs/mount/past pact_mount_processes)
pact_library(pact_mount_cache fs/mount/cache pact_mount_base)
target_compile_definitions(pact_mount_cache PRIVATE PACT_FUSE_EXPIRE_HAS_FLAGS=$<BOOL:${expire_has_flags}>)
pact_library(pact_mount_files fs/mount/files pact_mount_cache pact_mount_processes)
pact_library(pact_mount_events fs/mount/events pact_mount_cache pact_mount_processes)
pact_library(pact_mount_locks fs/mount/locks pact_mount_events pact_mount_files)
pact_library(pact_mount_control fs/mount/control pact_mount_events pact_mount_files pact_mount_past)
pact_library(pact_ops_common fs/mount/ops/common pact_mount_control pact_mount_locks)
pact_library(pact_ops_commit fs/mount/ops/commit pact_ops_common)
pact_library(pact_ops fs/mount/ops pact_ops_commit)
pact_library(pact_mount fs/mount/session pact_ops)

pact_library(pact_import fs/pactctl/zookeeper pact_jute pact_load pact_net PkgConfig::ZLIB PkgConfig::SNAPPY)
pact_library(pact_tar fs/pactctl/tar pact_load PkgConfig::ARCHIVE PkgConfig::ZLIB PkgConfig::SODIUM)
pact_library(pact_tool fs/pactctl/tool pact_client pact_replica PkgConfig::JANSSON)
pact_library(pact_archive fs/pactctl/archive pact_tool pact_import pact_tar)
pact_library(pact_commands fs/pactctl/commands pact_tool)

function(pact_program name folder)
  file(GLOB sources CONFIGURE_DEPENDS ${folder}/*.c)
  add_executable(${name} ${sources})
  target_link_libraries(${name} PRIVATE ${ARGN})
endfunction()

pact_program(pactd replica/pactd pact_replica)
pact_program(pactfs fs/pactfs pact_mount pact_replica)
pact_program(pactctl fs/pactctl pact_commands pact_archive)
if(whole_program)
  target_link_options(pactctl PRIVATE -fno-lto)
endif()

# `mount -t fuse.pactfs` needs nothing more: mount(8) calls mount.fuse, and that finds pactfs in PATH.
include(GNUInstallDirs)
foreach(program pactd pactfs pactctl)
  if(TARGET ${program})
    install(TARGETS ${program} DESTINATION ${CMAKE_INSTALL_BINDIR})
  endif()
endforeach()
install(FILES fs/man/pactctl.1 DESTINATION ${CMAKE_INSTALL_MANDIR}/man1)
install(FILES fs/man/pactfs-semantics.7 replica/man/pactfs-operations.7 replica/man/pactfs-zookeeper.7
        DESTINATION ${CMAKE_INSTALL_MANDIR}/man7)
install(FILES fs/man/pactfs.8 replica/man/pactd.8 DESTINATION ${CMAKE_INSTALL_MANDIR}/man8)
install(FILES README.md LICENSE DESTINATION ${CMAKE_INSTALL_DOCDIR})
file(GLOB recipes LIST_DIRECTORIES false CONFIGURE_DEPENDS examples/*)
list(FILTER recipes EXCLUDE REGEX "(packages|quickstart.*|[.]service|[.]md)$") # The first two need the sources
install(PROGRAMS ${recipes} DESTINATION ${CMAKE_INSTALL_DOCDIR}/examples)
install(FILES examples/README.md DESTINATION ${CMAKE_INSTALL_DOCDIR}/examples)
install(DIRECTORY examples/monitoring DESTINATION ${CMAKE_INSTALL_DOCDIR}/examples OPTIONAL)
# systemd looks into lib/systemd/system below /usr and /usr/local. The prefix is known when it is installed. The unit for
# any directory, pactfs@.service, is that for /mnt/pact with the directory's name left open.
install(CODE "set(bin [[${CMAKE_INSTALL_BINDIR}]])\nset(units [[${CMAKE_CURRENT_BINARY_DIR}/units]])
set(sources [[${PROJECT_SOURCE_DIR}/examples/pactfs.service]] [[${PROJECT_SOURCE_DIR}/.package/pactd.service]]
    [[${PROJECT_SOURCE_DIR}/.package/pactfs-placeholder@.service]])")
install(CODE [[
cmake_path(ABSOLUTE_PATH bin BASE_DIRECTORY ${CMAKE_INSTALL_PREFIX})
foreach(source ${sources})
  cmake_path(GET source FILENAME name)
  file(READ ${source} text)
  string(REPLACE "/usr/local/bin" "${bin}" text "${text}")
  file(WRITE ${units}/${name} "${text}")
endforeach()
file(READ ${units}/pactfs.service text)
string(REPLACE "/mnt/pact" "%f" text "${text}")
string(REPLACE "@mnt-pact" "@%i" text "${text}")
string(REGEX REPLACE "^.*\n\\[Unit\\]" "# A mount at any directory, as pactfs.service has it at /mnt/pact.\n[Unit]" text "${text}")
file(WRITE ${units}/pactfs@.service "${text}")]])
install(DIRECTORY ${CMAKE_CURRENT_BINARY_DIR}/units/ DESTINATION lib/systemd/system)

if(PACT_TESTS)
  if(whole_program)
    get_directory_property(options COMPILE_OPTIONS)
    list(REMOVE_ITEM options ${whole_program})
    set_directory_properties(PROPERTIES COMPILE_OPTIONS "${options}")
    add_link_options(-fno-lto)
  endif()
  pkg_check_modules(CMOCKA REQUIRED IMPORTED_TARGET cmocka)
  enable_testing()
  add_subdirectory(tests)
endif()

# A project that has this one as a part makes its own packages.
if(PROJECT_IS_TOP_LEVEL)
  include(.package/package.cmake)
endif()
