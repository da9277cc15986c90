"""The longest command crosses narrow links between real processes."""
import pytest

from harness.links import Links
from harness.waiting import eventually

pytestmark = pytest.mark.ci

PHASES = [pytest.param(3, marks=pytest.mark.deep), pytest.param(4, marks=pytest.mark.deep), 5]
MIB = 1024 * 1024
BYTES_A_SECOND = 4 * MIB  # so one command takes longer than every election timeout


@pytest.mark.parametrize("size", [2])
@pytest.mark.parametrize("phase", PHASES)
def test_the_longest_command_is_written_over_the_only_connection_of_two_members(box, replicas):
    replicas.start_all()
    replicas.works()
    one = replicas.start(1, routes=f"2={box.free_address()}")
    two = replicas.start(2, routes=Links(replicas, BYTES_A_SECOND).routes(2))
    replicas.works()
    batch = ["MULTI", *(f"PUT long{i} ".ljust(MIB + len("PUT  "), "x") for i in range(4)), "EXEC"]

    def answer_to_exec():
        with one.talk() as talk:
            talk.send(*batch)
            return [talk.read() for _ in batch][-1]

    answer = eventually(answer_to_exec, lambda seen: seen and not seen.startswith(("UNAVAILABLE", "ABORTED")))
    assert answer.startswith(("OK", "UNKNOWN"))  # either way it must take effect
    two.comes_to_answer("GET long3", "VALUE x+$", meanwhile=None if answer == "OK" else "NOT_FOUND$")
    replicas.works()
