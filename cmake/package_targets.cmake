# The targets Quintet::NAME that other projects link, each with its libraries from libraries.cmake.
# docs/LIBRARY.md lists them.
quintet_package_target(common_kv store)
quintet_package_target(common_host replica_host)
quintet_package_target(common_sim sim)
quintet_package_target(phase2_rpc rpc_server replica_host)
quintet_package_target(quintet node sim)
