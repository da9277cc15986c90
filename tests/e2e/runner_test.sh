#!/bin/bash
# tests/run and tests/lint can fail: each meets a toy tree with planted faults.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/lib.sh"
toy=$scratch/toy
mkdir -p "$toy"/{tests,build,.ci,tools}
cp tests/run tests/lint tests/.clang-tidy "$toy/tests"
cp .clang-tidy "$toy"
cd "$toy" || exit 1

# ends_with TEXT CTEST-LINE…: the last lines of tests/run and its exit status, beside a test that passes.
ends_with() {
  printf '%s\n' 'add_test(good true)' "${@:2}" >build/CTestTestfile.cmake
  equals "$({ tests/run 2>&1; echo "exit $?"; } | tail -n "$(wc -l <<<"$1")")" "$1"
}

sentence 'a test whose program is missing fails' \
  ends_with $'failed: other: Unable to find executable\n1 passed, 1 failed\nexit 1' 'add_test(other not_installed)'
sentence 'a script that dies after its sentences fails' \
  ends_with $'failed: other\n2 passed, 1 failed\nexit 1' 'add_test(other sh -c "echo ok one; kill -9 $$")'
sentence 'a false sentence fails, whatever the exit status' \
  ends_with $'failed: other: a < b\n1 passed, 1 failed\nexit 1' 'add_test(other echo "not ok a < b")'
sentence 'a skip is listed with its reason, and does not pass' \
  ends_with $'skipped: other: mounts: not root\n1 passed, 0 failed\nexit 0' 'add_test(other echo "skipped mounts: not root")'
sentence 'a disabled test is listed' ends_with $'skipped: other: disabled\n1 passed, 0 failed\nexit 0' \
  'add_test(other true)' 'set_tests_properties(other PROPERTIES DISABLED ON)'
sentence 'a broken CTest file fails, and no earlier result counts' \
  ends_with $'0 passed, 1 failed\nexit 1' 'add_test('

# A stand-in for clang-tidy: it notes what it reads, and dislikes the word "ugly" there and in the header.
mkdir "$scratch/bin"
cat >"$scratch/bin/clang-tidy" <<'SCRIPT'
#!/bin/sh
echo "$4" >>build/read
! grep -q ugly "$4" && ! { grep -q include "$4" && grep -q ugly tools/one.h; }
SCRIPT
chmod +x "$scratch/bin/clang-tidy"
PATH=$scratch/bin:$PATH
commit() { git add -A && git -c user.name=test -c user.email=test@localhost commit -qm step; }
# lints WORD STATUS SOURCES: tests/lint WORD exits with this status, and reads these sources.
lints() {
  : >build/read
  tests/lint "$1"
  is "$?" "$2" && is "$(sort build/read | xargs)" "$3"
}
git init -q
echo build >.gitignore
touch compile_commands.json
echo '#include "tools/one.h"' >tools/one.cc
echo 'int one;' >tools/one.h
echo 'int two;' >tests/two_test.cc
commit
git rev-parse HEAD >.ci/lint_clean_at
sed -i "s/^before_script_checks=.*/before_script_checks=$(git rev-parse HEAD)/; s/check_shell && //" tests/lint
first=$(cat .ci/lint_clean_at)

sentence 'files that did not change are not linted' lints tidy 0 ''
echo '// ugly' | tee -a tools/one.h >>tests/two_test.cc
commit
sentence 'a changed test is linted, and a changed header through a source' lints all 123 'tests/two_test.cc tools/one.cc'
sentence 'a finding keeps the clean commit' is "$(cat .ci/lint_clean_at)" "$first"
sed -i s/ugly/fine/ tools/one.h tests/two_test.cc
sentence 'the mended files are clean' lints all 0 'tests/two_test.cc tools/one.cc'
sentence 'but HEAD lacks the mend, and is not named' is "$(cat .ci/lint_clean_at)" "$first"
commit
sentence 'what was clean is not read again' lints all 0 ''
sentence 'now HEAD is named' is "$(cat .ci/lint_clean_at)" "$(git rev-parse HEAD)"
