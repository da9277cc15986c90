# Runs at the end of the manual's installation, and mends each link to a file that is only in the
# sources. A link to a header leads to the installed header; any other becomes text with the path.
# A link that is dead in the sources stays as it is, so that tests/install reports it.
#
# `sources` is the root of the tree. `manual` and `headers` are folders below the prefix.

# mended_link(RESULT FOLDER LABEL TARGET): for a page in FOLDER of the manual. Empty: the link stays.
function(mended_link result folder label target)
  cmake_path(APPEND folder "${target}" OUTPUT_VARIABLE path)
  cmake_path(NORMAL_PATH path)
  cmake_path(GET path FILENAME name)
  string(REPLACE "`" "" bare_label "${label}")
  if(EXISTS "${prefix}/${manual}/${path}" OR NOT EXISTS "${sources}/${path}")
    set(${result} "" PARENT_SCOPE)
  elseif(name MATCHES "\\.h$" AND EXISTS "${prefix}/${headers}/${path}")
    file(RELATIVE_PATH header "/${manual}/${folder}" "/${headers}/${path}")
    set(${result} "[${label}](${header})" PARENT_SCOPE)
  elseif(bare_label STREQUAL name OR bare_label STREQUAL path OR bare_label STREQUAL "${path}/")
    set(${result} "`${path}` in the sources" PARENT_SCOPE)
  else()
    set(${result} "${label} (`${path}` in the sources)" PARENT_SCOPE)
  endif()
endfunction()

function(mend_page page)
  cmake_path(GET page PARENT_PATH folder)
  file(READ "${prefix}/${manual}/${page}" text)
  # One link at a time: a CMake list can't hold text with brackets and semicolons.
  set(rest "${text}")
  while(rest MATCHES "\\[([^][]*)\\]\\(([^()# \n]+)[^()]*\\)")
    set(link "${CMAKE_MATCH_0}")
    mended_link(mended "${folder}" "${CMAKE_MATCH_1}" "${CMAKE_MATCH_2}")
    if(NOT mended STREQUAL "")
      string(REPLACE "${link}" "${mended}" text "${text}")
    endif()
    string(REPLACE "${link}" "" rest "${rest}")
  endwhile()
  file(WRITE "${prefix}/${manual}/${page}" "${text}")
endfunction()

block()
  set(prefix "$ENV{DESTDIR}${CMAKE_INSTALL_PREFIX}/")
  cmake_path(ABSOLUTE_PATH prefix NORMALIZE)
  string(REGEX REPLACE "([[*?])" "[\\1]" pattern "${prefix}${manual}")  # the prefix is no pattern
  file(GLOB_RECURSE pages RELATIVE "${prefix}${manual}" "${pattern}/*.md")
  foreach(page ${pages})
    mend_page("${page}")
  endforeach()
endblock()
