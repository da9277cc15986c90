# What CTest runs. Labels say which kind of test it is, and in which run. `make test` has the tests without `deep`.
# .ci/run adds those with `ci`, which are deep too.
include(units.cmake)

# tests/run gives CTest three slots a core, so that tests which mostly wait can overlap. PROCESSORS counts slots.
set(one_core 3)
set(two_cores 6)
# CTest starts the highest COST first. The sanitizers' many short suites have none. So a long test with this COST runs
# beside them, and not alone at the end.
set(before_suites 1)

# CTest reads the suites from build/bin/tests and the sanitizers' programs when it starts.
configure_file(suites.cmake.in suites.cmake @ONLY)
set_property(DIRECTORY APPEND PROPERTY TEST_INCLUDE_FILES ${CMAKE_CURRENT_BINARY_DIR}/suites.cmake)

# check(NAME LABELS COMMAND...): a test that runs in the root of the tree.
function(check name labels)
  if(ci IN_LIST labels)
    list(APPEND labels deep)
  endif()
  add_test(NAME ${name} COMMAND ${ARGN} WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
  set_tests_properties(${name} PROPERTIES LABELS "${labels}" TIMEOUT 600 PROCESSORS ${one_core})
endfunction()

# check_with_pytest(NAME LABELS ARGUMENT...): tests/run counts its cases.
function(check_with_pytest name labels)
  check(${name} "${labels}" tests/pytest --sentences ${ARGN})
endfunction()

check(layout "lint;layout;house" layout_check)
check(optimized lint tests/lint optimized)
check(planted_bugs_fit lint tests/needs git tests/lint planted)
check(format "lint;format;ci" tests/needs git,clang-format-22 tests/lint format)
check(shellcheck "lint;ci" tests/needs git,shellcheck tests/lint shell)
check(scripts "lint;ci" tests/needs git,flake8,mypy,npm tests/lint scripts)
check(tidy "lint;ci" tests/needs git,clang-22,clang-tidy-22 tests/lint tidy)
set_tests_properties(tidy PROPERTIES TIMEOUT 3600 PROCESSORS ${two_cores})  # an empty cache, and changes in every folder
check(analyzer "analyzer;deep" tests/needs git,clang-22,clang-tidy-22 tests/lint tidy analyzer)
set_tests_properties(analyzer PROPERTIES TIMEOUT 14400 PROCESSORS ${two_cores})  # half a minute for each changed source
set_tests_properties(tidy analyzer PROPERTIES RESOURCE_LOCK lint_database)
check(planted_bugs "mutants;ci" tests/mutants/run --two)

# The simulators. Each seed draws its own features, so only the modes of the protocols need tests of their own.
function(seeds name labels first count program)
  check(seeds.${name} "seeds;${labels}" ${program} --seed ${first} --seeds ${count} ${ARGN})
  set_tests_properties(seeds.${name} PROPERTIES COST ${count})  # the long ones begin first
endfunction()

# quick_and_deep_seeds(NAME QUICK LAST PROGRAM FLAG...): seeds 1 to QUICK, and from there to LAST in .ci/run.
function(quick_and_deep_seeds name quick last)
  seeds(${name} "" 1 ${quick} ${ARGN})
  math(EXPR first "${quick} + 1")
  math(EXPR count "${last} - ${quick}")
  seeds(${name}_more ci ${first} ${count} ${ARGN})
endfunction()

foreach(phase 3 4 5)
  quick_and_deep_seeds(phase${phase} 30 700 phase${phase}_sim)
endforeach()
seeds(phase3_wait_die ci 1001 40 phase3_sim --conflict wait-die)
seeds(phase3_presumed_commit ci 1101 40 phase3_sim --presumed commit)
quick_and_deep_seeds(phase4_lease 5 80 phase4_sim --reads lease)
seeds(phase4_without_leader ci 1001 40 phase4_sim --leader none)
seeds(phase4_diskless ci 1101 40 phase4_sim --acceptor diskless)
seeds(phase4_hasty ci 1201 40 phase4_sim --hasty)

# Each claim of the steps of a simulated run, against the simulator's own state.
foreach(phase 3 4 5)
  quick_and_deep_seeds(claims_phase${phase} 5 20 claims_sim --phase ${phase})
endforeach()
seeds(claims_wait_die ci 1 10 claims_sim --phase 3 --conflict wait-die)
seeds(claims_without_leader ci 1 10 claims_sim --phase 4 --leader none)

# Runs that are too rare, or too long, to be drawn from a seed.
function(scenario phase name count)
  seeds(phase${phase}_${name} ci 1 ${count} phase${phase}_sim --scenario tests/scenarios/${name}.scn ${ARGN})
endfunction()
scenario(3 long_batches 5)
scenario(4 dead_role_on_an_ample_disk 3)
scenario(4 dead_role_under_a_quota 3)
scenario(4 lagging_proposer 20 --leader none --apart)
scenario(4 leaders_acceptor_returns 3)
scenario(4 learner_restarts_under_scripts 10 --commands --apart)
scenario(5 snapshot_frees_many_segments 1)
foreach(phase 4 5)
  scenario(${phase} crash_loop 3)
  scenario(${phase} election_after_long_writes 4)
  scenario(${phase} founder_loses_its_disk 50 --operated)
  scenario(${phase} images_during_a_snapshot 3)
  scenario(${phase} laggard 6)
  scenario(${phase} narrow_link 3)
  scenario(${phase} long_commands 4)
  scenario(${phase} hung_leader 3)
  scenario(${phase} damaged_leader 10 --commands)
  scenario(${phase} damaged_replica_restarts 25)
  scenario(${phase} one_slow_link 5)
  scenario(${phase} planned_quota 1)
  scenario(${phase} slow_planned_volume 1)
  scenario(${phase} volume_grows_in_steps 1)
endforeach()
foreach(phase 3 4 5)
  scenario(${phase} hidden_quota 2)
endforeach()
scenario(3 busy_participants 5)
scenario(3 one_slow_link 5)
scenario(4 busy_leader_cut_off 10 --reads lease)
seeds(phase4_duel_over_long_values ci 6620064 2 phase4_sim --commands --leader none
      --scenario tests/scenarios/duel_over_long_values.scn)

# Runs that once failed. Their scenarios are saved, because what a seed draws may change.
function(saved_run phase name seed)
  seeds(phase${phase}_${name} "" ${seed} 1 phase${phase}_sim --scenario tests/scenarios/${name}.scn ${ARGN})
endfunction()
saved_run(5 spare_meets_a_read_only_disk 933)
saved_run(4 laggard_waits_for_a_snapshot 687)
saved_run(4 only_the_leader_has_the_values 673568)
saved_run(4 learner_returns_to_a_gap 682248)
saved_run(4 leader_waits_for_a_snapshot 684705)
saved_run(4 late_ask_lends_a_needless_snapshot 2395 --apart)
saved_run(4 dead_role_on_a_planned_volume 25581)
saved_run(4 new_leader_repeats_what_followers_hold 27549 --apart)
saved_run(4 volume_after_pauses 9200205 --apart)
saved_run(4 volume_without_a_leader 9100019 --leader none)
saved_run(4 volume_of_a_diskless_acceptor 9100065 --acceptor diskless)
saved_run(4 subscriber_beside_late_roles 597 --commands --apart)
saved_run(4 late_founder_meets_two_restores 5301967 --restores)
saved_run(4 silent_founder_learns_nothing 5403080 --restores)
saved_run(4 retries_outrun_a_lossy_leader 7712256 --apart)
saved_run(4 transfer_restarts_on_a_small_volume 7711778 --operated)
saved_run(5 damaged_replica_takes_no_space 7711821 --commands)
saved_run(4 new_leader_meets_full_followers 7714964 --apart)
saved_run(5 snapshot_fails_between_transfers 165 --operated)
saved_run(4 volume_grows_in_small_steps 22 --operated)
saved_run(5 founder_between_two_restores 5304448 --restores)
saved_run(5 restore_meets_a_slow_learner 30221 --restores)
saved_run(3 restored_snapshot_rots 30634 --operated --restores)
saved_run(3 burst_behind_a_lock 1256 --commands --conflict wait-die)
saved_run(3 founder_hears_a_foreign_list 1798328377 --operated)
saved_run(4 deposed_leaders_on_narrow_links 25072 --apart)
saved_run(4 pause_under_a_quota 474 --apart)
saved_run(5 many_writers_under_a_quota 36)
saved_run(4 damaged_replica_keeps_its_files 270050036 --apart)
saved_run(5 slow_syncs_with_ordered_messages 61)
saved_run(3 overload 1)
saved_run(4 overload 1)
saved_run(5 overload 1)
saved_run(4 removed_node_returns_and_leads 26987 --operated --apart)
saved_run(5 slow_disks_after_an_old_backup 24326 --commands)
saved_run(3 removed_disk_restarts 931595 --operated)
saved_run(4 followers_queue_for_a_snapshot 270050902 --apart)
saved_run(4 followers_lag_behind_a_hung_leader 1493 --apart)
saved_run(3 founder_waits_for_a_lost_disk 26543 --operated)
saved_run(3 only_one_founder_votes 727 --operated)
saved_run(3 member_outlives_its_removal 697 --operated)

# It builds the simulators with a second compiler.
check_with_pytest(compilers "compilers;deep" tests/compilers_test.py)
set_tests_properties(compilers PROPERTIES PROCESSORS ${two_cores} COST ${before_suites} TIMEOUT 3000)

add_subdirectory(e2e)

# The judge finds planted bugs, and passes right programs.
check(judge_trials "judge;deep" tests/judge/trials.py $<TARGET_FILE_DIR:quintet> --runs 1 --seconds 15)
set_tests_properties(judge_trials PROPERTIES PROCESSORS ${two_cores})
check(judge_grades "judge;deep" tests/judge/grades.py $<TARGET_FILE_DIR:quintet> --runs 1)
set_tests_properties(judge_grades PROPERTIES PROCESSORS ${two_cores} TIMEOUT 1500)

# More seeds of the gateways on a simulated etcd.
check(seeds.gateway "seeds;ci" ${CMAKE_COMMAND} -E env GATEWAY_SEEDS=1000 $<TARGET_FILE:tests>
  --run_test=gateway_simulated/histories*)

# Rude clients against real servers, and rude servers against the clients.
foreach(name rude_clients rude_servers)
  check(lives.${name} "lives;deep" tests/lives/${name}.py $<TARGET_FILE_DIR:phase1_server> --seeds 60)
  set_tests_properties(lives.${name} PROPERTIES PROCESSORS ${two_cores})
endforeach()

# The same random requests to Quintet and to the server that it imitates.
foreach(server redis-server memcached)
  string(REPLACE -server "" name ${server})
  check(oracles.${name} "oracles;ci" tests/needs ${server}
    tests/oracles/beside_${name}.py $<TARGET_FILE_DIR:phase1_server> --seeds 60)
  set_tests_properties(oracles.${name} PROPERTIES PROCESSORS ${two_cores})
endforeach()

check(oracles.gateway "oracles;deep" tests/needs redis-server,etcd:etcd-server
  tests/oracles/gateway_beside_redis.py $<TARGET_FILE_DIR:quintet> --seeds 12)
set_tests_properties(oracles.gateway PROPERTIES PROCESSORS ${two_cores})

# The commands of the manual. The deep tests type them in one fresh clone, and need the usual ports.
set(python tests/needs git,python3 python3 -B)
check(pages.names pages ${python} tests/pages/names_test.py)
check(pages.names_with_benchmarks "pages;ci" ${python} tests/pages/names_test.py)
check(pages.clone "pages;ci" ${python} tests/pages/desk.py)
set_tests_properties(pages.clone PROPERTIES FIXTURES_SETUP fresh_clone COST ${before_suites})
set(first_pages README.md docs/COURSE.md)
check(pages.course "pages;ci" ${python} tests/pages/pages_test.py ${first_pages})
check(pages.pages "pages;deep" ${python} tests/pages/pages_test.py --except ${first_pages})
check(pages.by_hand "pages;deep" ${python} tests/pages/by_hand_test.py)
set_tests_properties(pages.course pages.pages pages.by_hand PROPERTIES FIXTURES_REQUIRED fresh_clone
  RESOURCE_LOCK usual_ports COST ${before_suites} TIMEOUT 1500)

# The page "Run a cluster on five machines", for Paxos and Raft at once.
check_with_pytest(five_machines "five_machines;deep" tests/five_machines/five_machines_test.py)

# A few seconds of the real clusters of `make soak`.
check_with_pytest(endurance "endurance;deep" tests/endurance)

set(browser tests/needs node:nodejs,chromium node)

# The report in a headless browser, and more of the runs in which the simulator knows the cause.
check(report_page "browser;deep" ${browser} tests/report_page_test.mjs)
check(named_causes "seeds;ci" ${CMAKE_COMMAND} -E env CAUSES_SEEDS=3 $<TARGET_FILE:tests>
  --run_test=tools_named_causes --log_level=message)

# Servers under load that are killed and restarted, with a sanitizer.
check_with_pytest(servers.asan "asan;ci" tests/sanitized_test.py -k asan)
check_with_pytest(servers.tsan "tsan;deep" tests/sanitized_test.py -k tsan)
set_tests_properties(servers.asan servers.tsan PROPERTIES RUN_SERIAL ON)  # a server's port is free while it is down

check_with_pytest(install.headers install tests/install/headers_test.py)

# Each builds a program with Quintet installed in another way.
foreach(way package fetch find_package pkg_config)
  check_with_pytest(install.${way} "install;deep" tests/install/${way}_test.py)
  set_tests_properties(install.${way} PROPERTIES COST ${before_suites} TIMEOUT 1500)
endforeach()
set_property(TEST install.find_package APPEND PROPERTY LABELS ci)
set_tests_properties(install.fetch PROPERTIES PROCESSORS ${two_cores})  # it compiles all of Quintet
set_tests_properties(install.package install.find_package install.pkg_config PROPERTIES RESOURCE_LOCK make)  # each runs make in build/

# The page in a headless browser, alone: it measures times.
check(playground "playground;deep" ${browser} tools/playground/tests/page_test.mjs)
set_tests_properties(playground PROPERTIES PROCESSORS ${two_cores} TIMEOUT 1500)
check(playground_stories "playground;deep" ${browser} tools/playground/tests/story_test.mjs)

add_subdirectory(fuzz)
