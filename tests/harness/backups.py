"""What an operator does with backups, at Replicas. The file is `saved` unless a test names another."""
import shutil

from harness.clients import first_answer
from harness.stores import redis_of, until_served
from harness.waiting import TIMEOUT_S


def files_in(folder):
    return {each.name: (each.stat().st_mtime_ns, each.stat().st_size) for each in folder.iterdir()}


def back_up_directory(box, directory, file):
    """Returns what it printed. It must leave the directory as it was."""
    files = files_in(box / directory)
    said = box.quintet("backup", "--data", directory, file).text
    assert files_in(box / directory) == files
    return said


def back_up(replicas, file="saved", *flags, **how):
    """Returns what it printed."""
    return replicas.box.quintet("backup", "--servers", replicas.servers, "--timeout", f"{TIMEOUT_S}s", *flags, file,
                                timeout_s=2 * TIMEOUT_S, **how).text


def restore_words(replicas, node, file="saved", peers=None):
    return ["restore", file, "--phase", replicas.phase, "--node", node, "--peers", peers or replicas.peers(),
            "--data", f"data{node}"]


def lose(replicas, node):
    """Kills the node, and removes its data."""
    if node in replicas:
        replicas[node].kill()
    if (data := replicas.box / f"data{node}").exists():
        shutil.rmtree(data)


def restore(replicas, node, file="saved"):
    lose(replicas, node)
    replicas.box.quintet(*restore_words(replicas, node, file))


def restore_all(replicas, file="saved", **flags):
    for node in replicas.rpc:
        restore(replicas, node, file)
    replicas.start_all(join=True, resp=0, **flags)


def answer_to(replica, line):
    """The first answer that is no refusal."""
    return first_answer(lambda: replica.ask(line))


def token_from(replica):
    return int(answer_to(replica, "REV PUT lock mine").split()[1])


def by_redis(replica, *words, database=0):
    """Repeats a command while a new cluster refuses it, and returns its answer."""
    with redis_of(replica, db=database) as client:
        return until_served(client.execute_command, *words)
