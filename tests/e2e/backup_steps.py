"""What an operator does with backups, on the clusters of replicas_by_hand."""
import pathlib
import shutil
import subprocess

import redis

from member_calls import comes_true
from replicas_by_hand import BIN, TIMEOUT_S


def quintet(cluster, *words, status=0, **how):
    """Returns all that it printed."""
    done = subprocess.run([f"{BIN}/quintet", *map(str, words)], cwd=cluster.folder, text=True, timeout=2 * TIMEOUT_S,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, **how)
    assert done.returncode == status, f"{words}: exit status {done.returncode}\n{done.stdout}"
    return done.stdout


def path(cluster, name):
    return pathlib.Path(cluster.folder, name)


def files_in(folder):
    return {each.name: (each.stat().st_mtime_ns, each.stat().st_size) for each in folder.iterdir()}


def back_up_directory(cluster, directory, file):
    """It must leave the directory as it was."""
    files = files_in(path(cluster, directory))
    said = quintet(cluster, "backup", "--data", directory, file)
    assert files_in(path(cluster, directory)) == files
    return said


def back_up(cluster, file="saved", *flags, **how):
    return quintet(cluster, "backup", "--servers", ",".join(cluster.rpc.values()), "--timeout", f"{TIMEOUT_S}s",
                   *flags, file, **how)


def restore_words(cluster, node, file="saved"):
    return ["restore", file, "--phase", cluster.phase, "--node", node, "--peers", cluster.peers(),
            "--data", f"data{node}"]


def lose(cluster, node):
    if node in cluster.replicas:
        cluster.replicas[node].kill()
    shutil.rmtree(path(cluster, f"data{node}"), ignore_errors=True)


def restore(cluster, node, file="saved"):
    lose(cluster, node)
    return quintet(cluster, *restore_words(cluster, node, file))


def restore_all(cluster, file="saved", **flags):
    for node in cluster.rpc:
        restore(cluster, node, file)
    cluster.start_all(join=True, resp=0, **flags)


def answer_to(replica, line):
    """The first answer that is no refusal."""
    answers = []
    comes_true(lambda: answers.append(replica.ask(line)) or not answers[-1].startswith(("UNAV", "UNKN", "ABOR")),
               f"{line} is refused")
    return answers[-1]


def token_from(replica):
    return int(answer_to(replica, "REV PUT lock mine").split()[1])


def by_redis(replica, *words, database=0):
    """Repeats a command while a new cluster refuses it."""
    results = []

    def succeeds():
        try:
            with redis.Redis(port=replica.ports["resp"], db=database) as client:
                results.append(client.execute_command(*words))
        except redis.ResponseError as error:
            assert any(word in str(error) for word in ("not done", "unknown", "DOWN", "TRYAGAIN")), error
        return results

    comes_true(succeeds, f"{words[0]} is refused")
    return results[0]
