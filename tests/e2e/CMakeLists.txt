# Each NAME_test.py is the test e2e.NAME. If only some of its tests have the mark `ci` or `deep`, those are
# e2e.NAME.ci or e2e.NAME.deep.
# The marks in a file's text say how it runs, so a new file needs no change here.
find_files(files GLOB *_test.py)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${files})

foreach(file ${files})
  string(REGEX REPLACE "(.*)_test\\.py" "e2e.\\1" name ${file})
  file(READ ${file} text)

  set(names ${name})
  set(labels e2e)
  set(others "")  # tells pytest to leave out the tests that have their own name
  foreach(mark deep ci)
    if(text MATCHES "\npytestmark = (\\[[^]]*)?pytest\\.mark\\.${mark}")
      list(APPEND labels ${mark})
      break()
    elseif(text MATCHES "pytest\\.mark\\.${mark}")
      string(JOIN " and " marked ${mark} ${others})
      check_with_pytest(${name}.${mark} "e2e;${mark}" tests/e2e/${file} -m ${marked})
      list(APPEND names ${name}.${mark})
      list(APPEND others "not ${mark}")
    endif()
  endforeach()
  if(others)
    list(JOIN others " and " others)
    list(PREPEND others -m)
  endif()
  check_with_pytest(${name} "${labels}" tests/e2e/${file} ${others})

  # CTest starts the highest COST first. These files begin before all other tests, which are shorter
  # and fill the gaps at the end. The length of a file stands for its time.
  string(LENGTH "${text}" cost)
  set_tests_properties(${names} PROPERTIES COST ${cost})
  if(text MATCHES "pytest\\.mark\\.busy\\(cores=2\\)")
    set_tests_properties(${names} PROPERTIES PROCESSORS ${two_cores})
  elseif(NOT text MATCHES "pytest\\.mark\\.busy")
    set_tests_properties(${names} PROPERTIES PROCESSORS 1)  # one slot: it mostly waits
  endif()
  if(text MATCHES "pytest\\.mark\\.timeout")
    set_tests_properties(${names} PROPERTIES TIMEOUT 1800)
  endif()
endforeach()
