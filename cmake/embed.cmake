# quintet_embed(TARGET TEMPLATE): adds a source to the target, made from TEMPLATE (FOLDER/NAME.cc.in). A mark such as
# @report.html@ becomes the text of that file in FOLDER. The text may have marks too.
#
# The source is written when CMake configures, so it exists in build folders that only clang's tools read. It holds no
# absolute path, so clones share it in ccache.

# read_with_marks(VARIABLE FOLDER FILE): the file's text, with its marks replaced.
function(read_with_marks variable folder file)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${folder}/${file})
  file(READ "${CMAKE_CURRENT_SOURCE_DIR}/${folder}/${file}" text)
  string(REGEX MATCHALL "@[a-z0-9_]+\\.(html|css|js)@" marks "${text}")
  foreach(mark ${marks})
    string(REPLACE @ "" name ${mark})
    read_with_marks(part ${folder} ${name})
    string(REPLACE ${mark} "${part}" text "${text}")
  endforeach()
  set(${variable} "${text}" PARENT_SCOPE)
endfunction()

function(quintet_embed target template)
  cmake_path(GET template PARENT_PATH folder)
  cmake_path(GET template FILENAME file)
  cmake_path(GET template STEM LAST_ONLY name)
  read_with_marks(text ${folder} ${file})
  set(source "${CMAKE_CURRENT_BINARY_DIR}/${name}")
  file(CONFIGURE OUTPUT ${name} CONTENT "@text@" @ONLY)  # writes only if the text changed
  target_sources(${target} PRIVATE "${source}")
  # After an edit of a page, only this file is compiled again.
  set_source_files_properties("${source}" PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
endfunction()

# quintet_embed_lessons(TARGET): adds a source with the files phase*/lessons/NAME.lesson, and NAME.patch beside each.
function(quintet_embed_lessons target)
  find_files(lessons GLOB phase?_*/lessons/*.lesson)
  find_files(patches GLOB phase?_*/lessons/*.patch)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${lessons} ${patches})
  set(files "")
  foreach(lesson ${lessons})
    file(READ "${CMAKE_CURRENT_SOURCE_DIR}/${lesson}" text)
    cmake_path(REPLACE_EXTENSION lesson patch OUTPUT_VARIABLE patch)
    set(removal "")
    if(patch IN_LIST patches)
      file(READ "${CMAKE_CURRENT_SOURCE_DIR}/${patch}" removal)
    endif()
    string(APPEND files "{\"${lesson}\", R\"file(${text})file\", R\"file(${removal})file\"},\n")
  endforeach()
  configure_file(tools/lessons/lesson_files.cc.in lesson_files.cc @ONLY)
  set(source "${CMAKE_CURRENT_BINARY_DIR}/lesson_files.cc")
  target_sources(${target} PRIVATE "${source}")
  set_source_files_properties("${source}" PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
endfunction()
