# Builds the libraries with cargo, for projects that contain this source tree:
#
#     add_subdirectory(cluster-gossip)        # or FetchContent
#     target_link_libraries(shop PRIVATE cluster_gossip::cluster_gossip)
#
# The targets are those of the installed library: cluster_gossip::cluster_gossip (shared) and
# cluster_gossip::static. On its own, this project installs them with their headers. In another
# project it installs only the shared library, which that project's programs need to run.
cmake_minimum_required(VERSION 4.4)

file(STRINGS "${CMAKE_CURRENT_LIST_DIR}/Cargo.toml" _cluster_gossip_version
  REGEX "^version = " LIMIT_COUNT 1)
string(REGEX REPLACE ".*\"(.+)\"" "\\1" _cluster_gossip_version "${_cluster_gossip_version}")
project(cluster_gossip VERSION "${_cluster_gossip_version}" LANGUAGES NONE)

if(WIN32)
  message(FATAL_ERROR "On Windows, use cargo or the packaged archive: see docs/install.md.")
elseif(APPLE)
  set(_cluster_gossip_file libcluster_gossip.dylib)
  set(_cluster_gossip_versioned libcluster_gossip.1.dylib)
  set(_cluster_gossip_soname "@rpath/${_cluster_gossip_versioned}")
  set(_cluster_gossip_origin "@loader_path")
  set(_cluster_gossip_system "")
else()
  set(_cluster_gossip_file libcluster_gossip.so)
  set(_cluster_gossip_versioned libcluster_gossip.so.1)
  set(_cluster_gossip_soname "${_cluster_gossip_versioned}")
  set(_cluster_gossip_origin "$ORIGIN")
  set(_cluster_gossip_system util rt pthread m dl)
endif()
find_program(CLUSTER_GOSSIP_CARGO cargo PATHS "$ENV{HOME}/.cargo/bin")
if(NOT CLUSTER_GOSSIP_CARGO)
  message(FATAL_ERROR "Cluster Gossip needs cargo to be built (https://rustup.rs).")
endif()
execute_process(
  COMMAND "${CMAKE_CURRENT_LIST_DIR}/packaging/check-rust.sh" "${CLUSTER_GOSSIP_CARGO}"
  RESULT_VARIABLE _cluster_gossip_failed ERROR_VARIABLE _cluster_gossip_why)
if(_cluster_gossip_failed)
  message(FATAL_ERROR "${_cluster_gossip_why}")
endif()

set(_cluster_gossip_built "${CMAKE_CURRENT_BINARY_DIR}/cargo/release")
set(_cluster_gossip_include "${CMAKE_CURRENT_SOURCE_DIR}/include"
  "${CMAKE_CURRENT_SOURCE_DIR}/bindings/cpp")
set(_cluster_gossip_shared "${_cluster_gossip_built}/${_cluster_gossip_versioned}")
set(_cluster_gossip_static "${CMAKE_CURRENT_BINARY_DIR}/libcluster_gossip.a")

# Runs at each build, because cargo knows what has changed.
add_custom_target(cluster_gossip_cargo
  COMMAND "${CLUSTER_GOSSIP_CARGO}" build --release --locked --package cluster-gossip-capi
    --target-dir "${CMAKE_CURRENT_BINARY_DIR}/cargo"
  COMMAND "${CMAKE_COMMAND}" -E create_symlink ${_cluster_gossip_file} "${_cluster_gossip_shared}"
  BYPRODUCTS "${_cluster_gossip_shared}" "${_cluster_gossip_built}/libcluster_gossip.a"
  WORKING_DIRECTORY "${CMAKE_CURRENT_SOURCE_DIR}"
  VERBATIM USES_TERMINAL)
add_custom_command(OUTPUT "${_cluster_gossip_static}"
  COMMAND "${CMAKE_COMMAND}" -E copy "${_cluster_gossip_built}/libcluster_gossip.a"
    "${_cluster_gossip_static}"
  COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/bindings/c/hide-symbols.sh" "${_cluster_gossip_static}"
  DEPENDS cluster_gossip_cargo "${_cluster_gossip_built}/libcluster_gossip.a"
  VERBATIM)
add_custom_target(cluster_gossip_archive DEPENDS "${_cluster_gossip_static}")

add_library(cluster_gossip::cluster_gossip SHARED IMPORTED GLOBAL)
set_target_properties(cluster_gossip::cluster_gossip PROPERTIES
  IMPORTED_LOCATION "${_cluster_gossip_shared}"
  IMPORTED_SONAME "${_cluster_gossip_soname}"
  INTERFACE_INCLUDE_DIRECTORIES "${_cluster_gossip_include}")
add_library(cluster_gossip::static STATIC IMPORTED GLOBAL)
set_target_properties(cluster_gossip::static PROPERTIES
  IMPORTED_LOCATION "${_cluster_gossip_static}"
  INTERFACE_INCLUDE_DIRECTORIES "${_cluster_gossip_include}"
  INTERFACE_LINK_LIBRARIES "${_cluster_gossip_system}")
add_dependencies(cluster_gossip::cluster_gossip cluster_gossip_cargo)
add_dependencies(cluster_gossip::static cluster_gossip_archive)

if(CMAKE_SOURCE_DIR STREQUAL CMAKE_CURRENT_SOURCE_DIR)
  add_custom_target(cluster_gossip_all ALL DEPENDS cluster_gossip_cargo)
  install(CODE "execute_process(
    COMMAND \"${CMAKE_CURRENT_SOURCE_DIR}/bindings/cpp/install.sh\"
      \"\${CMAKE_INSTALL_PREFIX}\" \"${_cluster_gossip_built}/${_cluster_gossip_file}\"
    COMMAND_ERROR_IS_FATAL ANY)")
  return()
endif()

option(CLUSTER_GOSSIP_INSTALL "Install the shared library, and let installed programs find it" ON)
if(CLUSTER_GOSSIP_INSTALL)
  include(GNUInstallDirs)
  # OPTIONAL, because nothing is built for a project that links neither target.
  install(PROGRAMS "${_cluster_gossip_built}/${_cluster_gossip_file}" OPTIONAL
    DESTINATION "${CMAKE_INSTALL_LIBDIR}" RENAME ${_cluster_gossip_versioned})
  # CMake removes its own search path from a program that it installs. This one stays. It is in a
  # file of options, because CMake's generators disagree on how to escape a dollar sign.
  file(RELATIVE_PATH _cluster_gossip_way
    "${CMAKE_INSTALL_FULL_BINDIR}" "${CMAKE_INSTALL_FULL_LIBDIR}")
  set(_cluster_gossip_options "${CMAKE_CURRENT_BINARY_DIR}/rpath.txt")
  file(WRITE "${_cluster_gossip_options}"
    "\"-Wl,-rpath,${_cluster_gossip_origin}/${_cluster_gossip_way}\"\n")
  set_property(TARGET cluster_gossip::cluster_gossip PROPERTY
    INTERFACE_LINK_OPTIONS "@${_cluster_gossip_options}")
endif()
