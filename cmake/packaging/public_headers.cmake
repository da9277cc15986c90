# Runs during the installation. Installs the headers to which docs/LIBRARY.md links, and all that those include.
#
# `sources` is the root of the tree. `headers` is a folder below the prefix.
cmake_policy(VERSION 3.25)

file(READ "${sources}/docs/LIBRARY.md" text)
string(REGEX MATCHALL "\\(\\.\\./[a-z0-9_/]+\\.h" waiting "${text}")
list(TRANSFORM waiting REPLACE "^\\(\\.\\./" "")
list(FILTER waiting EXCLUDE REGEX ^examples/)
set(installed "")
while(waiting)
  list(POP_FRONT waiting header)
  if(NOT header IN_LIST installed)
    list(APPEND installed ${header})
    cmake_path(GET header PARENT_PATH folder)
    file(INSTALL DESTINATION "${CMAKE_INSTALL_PREFIX}/${headers}/${folder}" TYPE FILE FILES "${sources}/${header}")
    file(READ "${sources}/${header}" text)
    string(REGEX MATCHALL "\n#include \"[^\"]+" included "${text}")
    list(TRANSFORM included REPLACE "\n#include \"" "")
    list(APPEND waiting ${included})
  endif()
endwhile()
