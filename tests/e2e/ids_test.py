"""Phases 1 and 2 remember the writes that have an ID, and no reads."""
import random

import pytest

from harness.process import memory_kib
from harness.server import start_server


def answers_to(link, requests):
    """Sends the lines in pipelines, and returns the answers without their IDs."""
    answers = []
    with link.makefile("rb") as stream:
        for first in range(0, len(requests), 1000):
            part = requests[first:first + 1000]
            link.sendall("".join(f"{each}\n" for each in part).encode())
            answers += [stream.readline().decode().split(" ", 1)[1].rstrip() for _ in part]
    return answers


@pytest.mark.parametrize("phase", [1, 2])
def test_reads_read_anew_and_make_the_server_forget_no_write(box, phase):
    server = start_server(box, phase, http=0)
    link = box.keep(server.connect("tcp"))
    writes = ["@ann.1 REV PUT colour red", "@ann.2 CAS colour green blue", "@ann.3 DELETE none"]
    first = answers_to(link, writes)
    assert answers_to(link, ["@cy.1 GET colour", "@bob.1 PUT colour green", "@cy.1 GET colour"]) == [
        "VALUE red", "OK", "VALUE green"]
    answers_to(link, ["@bob.2 PUT picture " + "x" * 1_000_000])
    for number in range(2, 402):
        answers_to(link, [f"@cy.{number} GET picture"])
    assert server.metrics()["remembered_ids"] == 5
    assert answers_to(link, [*writes, "@cy.1 GET colour"]) == [*first, "VALUE green"]


def random_numbers(draw):
    return [f"c.{draw.getrandbits(64)}" for _ in range(100_000)]


def busy_clients(draw):
    return [f"c{client}.{number}" for number in range(1, 101) for client in draw.sample(range(1000), 1000)]


def passing_clients(_):
    return ["quiet.7", *(f"c{client}.1" for client in range(100_000)), "quiet.8", "quiet.3"]


@pytest.mark.ci
@pytest.mark.parametrize("ids_of", [random_numbers, busy_clients, passing_clients])
def test_each_new_id_is_executed_and_each_retry_gets_the_first_answer(box, ids_of):
    link = box.keep(start_server(box, 1, log_level="warn").connect("tcp"))
    writes = [f"@{each} REV PUT k v" for each in ids_of(random.Random(1))]
    first = answers_to(link, writes)
    assert len({each for each in first if each.endswith(" OK")}) == len(writes)
    assert answers_to(link, writes) == first


@pytest.mark.ci
def test_a_write_is_remembered_after_a_million_others_in_24_bytes_each(box):
    server = start_server(box, 1, log_level="warn")
    link = box.keep(server.connect("tcp"))
    first = answers_to(link, ["@quiet.1 REV PUT k old"])
    before_kib = memory_kib(server.pid)
    answers_to(link, [f"@{'busy' * 10}.{number} PUT k new" for number in range(1, 1_000_001)])
    assert (memory_kib(server.pid) - before_kib) * 1024 < 24 * 1_000_000
    assert answers_to(link, ["@quiet.1 REV PUT k old", "@quiet.2 GET k"]) == [*first, "VALUE new"]
