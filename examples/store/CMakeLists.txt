# cmake -B build -DCMAKE_PREFIX_PATH=PREFIX takes the Quintet that is installed there; -DQUINTET_GIT=URL
# fetches and builds one.
cmake_minimum_required(VERSION 4.4)
project(store LANGUAGES CXX)

if(QUINTET_GIT)
  include(FetchContent)
  FetchContent_Declare(Quintet GIT_REPOSITORY ${QUINTET_GIT} GIT_TAG HEAD)
  FetchContent_MakeAvailable(Quintet)
else()
  find_package(Quintet REQUIRED)
endif()

add_executable(store main.cc)
target_link_libraries(store Quintet::common_kv)
