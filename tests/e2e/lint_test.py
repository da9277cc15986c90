"""The linters choose the right files and can fail. The real clang-tidy reads a toy tree with planted findings."""
import re
import shutil

import pytest

from harness.needs import needs
from harness.programs import ROOT, run

pytestmark = [pytest.mark.ci, pytest.mark.busy]

FILES = {
    ".gitignore": "/build/\n",
    "CMakeLists.txt": """cmake_minimum_required(VERSION 4.4)
project(Toy LANGUAGES CXX)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_UNITY_BUILD ON)
include_directories(.)
add_compile_options(-Wall)
foreach(folder any tests)
  file(GLOB_RECURSE sources ${folder}/*.cc)
  add_library(${folder} ${sources})
endforeach()
""",
    "any/one.h": "#pragma once\nint one();\n",
    "any/one.cc": '#include "any/one.h"\nint one() { return 1; }\n',
    "any/two.cc": "int two() { return 2; }\n",
    "tests/one_test.cc": '#include "any/one.h"\nint one_test() { return one(); }\n',
    "tests/two_test.cc": "int two_test() { return 2; }\n",
    "old/script.py": "".join(f"old_{line} = {line}\n" for line in range(10)),
}
BAD_NAME = "int BadName();\n"
NULL_READ = "int read_null() { int* none = nullptr; return *none; }\n"
MOVE_THEN_USE = """namespace std { template <class T> T&& move(T& t) { return static_cast<T&&>(t); } }  // NOLINT
struct Box { Box(); Box(Box&&) noexcept; void use(); };
void use_moved(Box& box) { Box other{std::move(box)}; box.use(); }
"""


class Toy:
    def __init__(self, root, cache):
        self.root, self.cache = root, cache

    def git(self, *words):
        identity = ("-c", "user.name=test", "-c", "user.email=test@localhost")
        return run("git", *identity, *words, cwd=self.root).out.strip()

    def add(self, path, text):
        (self.root / path).parent.mkdir(parents=True, exist_ok=True)
        with open(self.root / path, "a") as file:
            file.write(text)

    def commit(self):
        self.git("add", "--all")
        self.git("commit", "--quiet", "--allow-empty", "--message=step")

    def release(self, version):
        self.commit()
        self.add("CONTRIBUTING.md", f"| {version} | `{self.git('rev-parse', '--short', 'HEAD')}` | 1 |\n")

    def tidy(self, *words, status=0, **settings):
        variables = {"CI": None, "XDG_CACHE_HOME": self.cache, **settings}
        return run(self.root / "tests/lint", "tidy", *words, status=status, env=variables, timeout_s=120).text


@pytest.fixture
def toy(box):
    needs("clang++-22", "clang-tidy-22", "clang-scan-deps-22")
    toy = Toy(box / "a clone", box / "cache")
    for path, text in FILES.items():
        toy.add(path, text)
    shutil.copytree(ROOT / "tests/linters", toy.root / "tests/linters")
    (toy.root / "cmake").mkdir()
    for path in (".clang-tidy", "tests/.clang-tidy", "tests/lint", "cmake/plain_root.sh"):
        shutil.copy(ROOT / path, toy.root / path)
    toy.git("init", "--quiet")
    toy.release("0.2.0")
    return toy


def findings(said):
    return set(re.findall(r"^(?:\./)?(\S+:\d+):\d+: error: .*\[([\w.-]+)", said, re.MULTILINE))


def groups_read(said):
    return sorted(re.findall(r"^(?:clean|FINDINGS): (\S+)", said, re.MULTILINE))


def analyzed(said):
    return set(re.findall(r" with the analyzer: (\S+)", said))


def test_a_group_shows_each_kind_of_finding_at_its_own_line(toy):
    toy.add("any/one.h", BAD_NAME)
    toy.add("any/two.cc", "namespace inner { int three(); }\nusing inner::three;\nnamespace alias = inner;\n"
                          "int four(int ignored) { return 4; }\nint BadToo();\n" + MOVE_THEN_USE)
    toy.add("tests/two_test.cc", "static int never_called() { return 0; }\n")
    toy.release("0.3.0")
    toy.add("any/one.cc", "// Only this file has changed, so the findings come from its group.\n")
    toy.add("tests/one_test.cc", "// And this one.\n")
    assert findings(toy.tidy(status=1)) == {
        ("any/one.h:3", "readability-identifier-naming"),
        ("any/two.cc:3", "misc-unused-using-decls"),
        ("any/two.cc:4", "misc-unused-alias-decls"),
        ("any/two.cc:5", "misc-unused-parameters"),
        ("any/two.cc:6", "readability-identifier-naming"),
        ("any/two.cc:9", "bugprone-use-after-move"),
        ("tests/two_test.cc:2", "clang-diagnostic-unused-function"),
    }


def test_a_group_of_tests_has_the_configuration_of_tests(toy):
    toy.add("tests/two_test.cc", MOVE_THEN_USE)
    toy.release("0.3.0")
    toy.add("tests/one_test.cc", "// changed\n")
    assert groups_read(toy.tidy()) == ["tests/one_test.cc"]


def test_a_changed_header_is_read_through_one_group_and_a_source_outside_the_build_alone(toy):
    toy.add("any/one.h", BAD_NAME)
    toy.add("examples/main.cc", '#include "any/one.h"\nint BadToo();\n')
    said = toy.tidy(status=1)
    assert groups_read(said) == ["examples/main.cc"]
    assert {place for place, _ in findings(said)} == {"any/one.h:3", "examples/main.cc:2"}
    (toy.root / "examples/main.cc").unlink()
    assert groups_read(toy.tidy(status=1)) == ["any/one.cc"]
    toy.add("any/lonely.h", "#pragma once\n")
    assert "includes any/lonely.h" in toy.tidy(status=1)


def test_a_move_and_a_new_path_in_an_include_are_no_change(toy):
    (toy.root / "any/deeper").mkdir()
    toy.git("mv", "any/one.h", "any/one.cc", "any/deeper")
    for path in (toy.root / "any/deeper/one.cc", toy.root / "tests/one_test.cc"):
        path.write_text(path.read_text().replace("any/one.h", "any/deeper/one.h"))
    assert "the 0 files that changed since release 0.2.0\nclang-tidy: 0 to run" in toy.tidy()
    assert groups_read(toy.tidy("all")) == ["any/deeper/one.cc", "tests/one_test.cc"]


def test_a_clean_result_serves_other_clones_until_a_source_a_header_or_the_configuration_changes(toy, box):
    toy.add("tests/two_test.cc", "// changed\n")
    assert groups_read(toy.tidy()) == ["tests/one_test.cc"]
    other = Toy(box / "other", toy.cache)
    shutil.copytree(toy.root, other.root, ignore=shutil.ignore_patterns("build"))
    assert "0 to run, 1 clean in the cache" in other.tidy()
    for path, text in (("tests/one_test.cc", "\n"), ("any/one.h", "\n"), (".clang-tidy", "\n"),
                       ("tests/.clang-tidy", "\n"),
                       ("CMakeLists.txt", "target_compile_options(tests PRIVATE -DNEW)\n")):
        other.add(path, text)
        assert groups_read(other.tidy()) == ["tests/one_test.cc"], path


def test_a_finding_is_not_cached(toy):
    toy.add("any/two.cc", BAD_NAME)
    assert groups_read(toy.tidy(status=1)) == groups_read(toy.tidy(status=1)) == ["any/one.cc"]


def test_it_works_without_a_writable_cache(toy):
    toy.cache.write_text("a file, where a folder should be")
    toy.add("any/two.cc", "// changed\n")
    assert "a clean result is not cached" in toy.tidy()


def test_the_analyzer_reads_every_changed_source(toy):
    sources = {f"any/new_{number}.cc" for number in range(8)}
    for number, source in enumerate(sorted(sources)):
        toy.add(source, NULL_READ.replace("read_null", f"read_null_{number}"))
    said = toy.tidy("analyzer", status=1)
    assert findings(said) == {(f"{source}:1", "clang-analyzer-core.NullDereference") for source in sources}
    assert analyzed(said) == sources


def test_the_analyzer_does_not_repeat_the_other_checks(toy):
    toy.add("any/two.cc", BAD_NAME + NULL_READ)
    assert findings(toy.tidy("analyzer", status=1)) == {("any/two.cc:3", "clang-analyzer-core.NullDereference")}


def test_a_named_file_gets_the_analyzer_and_the_other_checks(toy):
    toy.add("any/two.cc", NULL_READ + BAD_NAME)
    said = toy.tidy("any/two.cc", "any/one.h", status=1)
    assert analyzed(said) == {"any/one.cc", "any/two.cc"}
    assert findings(said) == {("any/two.cc:2", "clang-analyzer-core.NullDereference"),
                              ("any/two.cc:3", "readability-identifier-naming")}
    assert "there is no C++ file any/none.cc" in toy.tidy("any/none.cc", status=1)


def test_the_same_tree_gets_the_same_checks_after_any_number_of_commits(toy):
    def checks():
        shutil.rmtree(toy.cache, ignore_errors=True)
        return sorted(toy.tidy(CI="true", status=1).splitlines())

    toy.add("any/two.cc", BAD_NAME)
    for number in range(6):
        toy.add(f"tests/new_{number}_test.cc", f"int new_{number}();\n")
    before = checks()
    for _ in range(52):
        toy.commit()
    assert checks() == before


def test_an_old_script_stays_exempt_after_edits_and_moves_but_a_new_one_in_its_place_is_not(toy):
    (toy.root / "old/script.py").write_text("".join(f"rewritten_{line} = None\n" for line in range(10)))
    toy.commit()
    toy.git("mv", "old", "moved")
    toy.commit()
    toy.add("old/script.py", "new = 1\n")
    toy.commit()
    toy.git("mv", "moved", "staged")
    exempt = run("python3", "-B", "tests/linters/history.py", cwd=toy.root).lines
    assert [path for path in exempt if path.endswith("script.py")] == ["staged/script.py"]
