#!/usr/bin/python3 -B
"""Real clusters of phases 3 to 5, all at once, under load with rolling faults: a part of `make soak`.

It fails if a replica's memory, descriptors, threads or disk use grow, if a replica ends unasked, if clients don't write
again after a fault, or if an acknowledged increment is lost. Two replicas are never restarted, so that leaks show.
After a failure, the logs and all samples stay in the folder that it names.
"""
import argparse
import collections
import concurrent.futures
import contextlib
import json
import os
import random
import shutil
import signal
import sys
import tempfile
import textwrap
import threading
import time
from pathlib import Path

import redis

from cluster import Cluster, process_use, wait_until
from growth import RESOURCES, cell, grows
from workload import Workload

SAMPLE_S = 1
CALM_S = 4  # between two faults
FAULT_S_MAX = 4
JUDGED_MINUTES_MIN = 5  # a shorter run is all warm-up
is_interrupted = threading.Event()


class Soak:
    """Of one cluster."""

    def __init__(self, phase, flags, folder):
        self.cluster = Cluster(flags.programs, phase, folder / f"phase{phase}")
        self.workload = Workload(self.cluster, flags.seed, flags.grow)
        self.seconds = flags.minutes * 60
        self.draw = random.Random(f"{flags.seed} {phase}")
        self.lasting, self.mortal = self.cluster.nodes[:2], self.cluster.nodes[2:]
        self.pids = {}
        self.samples = {node: collections.defaultdict(list) for node in self.cluster.nodes}
        self.done = []  # the faults and chores
        self.failure = ""

    def run(self):
        try:
            with self.cluster.running():
                wait_until(self.workload.fill, "the cluster takes no write")
                self.pids = self.cluster.pids()
                with self.workload.running(), self.sampling():
                    self.roll_faults()
                self.check_counter()
        except (AssertionError, OSError, redis.RedisError) as failure:
            self.failure = f"{failure} (after {', '.join(self.done[-3:]) or 'the start'})"

    @contextlib.contextmanager
    def sampling(self):
        def sample():
            while not has_ended.wait(SAMPLE_S):
                for node, samples in self.samples.items():
                    use = self.cluster.disk_use(node)
                    with contextlib.suppress(OSError, KeyError):  # it has ended: check_whole() says so
                        use |= process_use(self.pids[node]) if node in self.lasting else {}
                    for name, value in use.items():
                        samples[name].append(value)

        has_ended = threading.Event()
        thread = threading.Thread(target=sample)
        thread.start()
        try:
            yield
        finally:
            has_ended.set()
            thread.join()

    def roll_faults(self):
        """Each round has every step once, in a new order."""
        steps = [self.kill, self.terminate, self.freeze, self.cut_off, self.reset_links, self.replace_disk,
                 self.cluster.back_up, self.reload] + ([] if self.cluster.phase == 3 else [self.move_leader] * 2)
        end = time.monotonic() + self.seconds
        while True:
            for step in self.draw.sample(steps, len(steps)):
                if is_interrupted.wait(min(CALM_S, self.seconds / 20)) or time.monotonic() > end:
                    return
                self.done.append(step.__name__)
                step()
                self.check_whole()

    def hold(self):
        time.sleep(self.draw.uniform(0, FAULT_S_MAX))

    def restart(self, node):
        self.hold()
        self.cluster.ctl("restart", node)
        self.note_new_process(node)

    def note_new_process(self, node):
        wait_until(lambda: node in self.cluster.pids(), f"node {node} does not run")
        self.pids[node] = self.cluster.pids()[node]

    def kill(self):
        self.cluster.ctl("kill", node := self.draw.choice(self.mortal))
        self.restart(node)

    def terminate(self):
        os.kill(self.pids[node := self.draw.choice(self.mortal)], signal.SIGTERM)
        wait_until(lambda: node not in self.cluster.pids(), f"node {node} has not ended")
        self.restart(node)

    def freeze(self):
        self.cluster.ctl("pause", node := self.draw.choice(self.cluster.nodes))
        self.hold()
        self.cluster.ctl("resume", node)

    def cut_off(self, *flags):
        node = self.draw.choice(self.cluster.nodes)
        self.cluster.ctl(*flags, "partition", node, ",".join(str(each) for each in self.cluster.nodes if each != node))
        self.hold()
        self.cluster.ctl("heal")

    def reset_links(self):
        self.cut_off("--reset")

    def replace_disk(self):
        node = self.mortal[-1]
        self.cluster.ctl("kill", node)
        self.cluster.change("replace", node)
        self.note_new_process(node)
        for left in self.cluster.folder.glob("data/*.left*"):
            shutil.rmtree(left)

    def move_leader(self):
        self.cluster.change("transfer", self.draw.choice(self.cluster.nodes))

    def reload(self):
        self.cluster.renew_certificate()
        for pid in self.pids.values():
            os.kill(pid, signal.SIGHUP)

    def check_whole(self):
        def all_write():
            if self.workload.crashes:
                raise AssertionError(f"the load has crashed: {self.workload.crashes[0]}")
            if ended := [node for node, pid in self.pids.items() if not os.path.exists(f"/proc/{pid}")]:
                raise AssertionError(f"node {ended[0]} has ended unasked")
            return min(self.workload.last_write.values()) > since

        since = time.monotonic()
        wait_until(all_write, "a replica's client still does not write")

    def check_counter(self):
        least, most = sum(self.workload.increments.values()), sum(self.workload.attempts.values())
        counter = int(self.workload.client_of(1, 30).get("counter") or 0)
        if not least <= counter <= most:
            raise AssertionError(f"the counter is {counter}, after {least} acknowledged increments of {most}")

    def has_grown(self):
        return any(grows(name, values) for samples in self.samples.values() for name, values in samples.items())


def print_table(soaks):
    print("phase node" + "".join(f"{resource.title:>20}" for resource in RESOURCES.values()) + "    (early > late)")
    for soak in soaks:
        for node, samples in soak.samples.items():
            cells = "".join(f"{cell(name, samples.get(name)):>20}" for name in RESOURCES)
            print(f"{soak.cluster.phase:>5} {node:>4}{cells}")
    for soak in soaks:
        print(f"phase {soak.cluster.phase}: {sum(soak.workload.commands.values())} commands, "
              f"{soak.workload.visits} visitors, {len(soak.done)} faults and chores")
        for why in soak.cluster.repeats:
            print(textwrap.indent(f"repeated: {why}", "# "))


def verdicts_of(soaks, minutes):
    """Lines that begin with `ok`, `not ok` or `skipped`."""
    for soak in soaks:
        name = f"phase {soak.cluster.phase}"
        if soak.failure:
            yield f"not ok {name} survives its faults: {soak.failure}"
            continue
        yield f"ok {name} survives its faults"
        if minutes >= JUDGED_MINUTES_MIN:
            yield f"{'not ok' if soak.has_grown() else 'ok'} {name}: memory, descriptors and disk use stay flat"
    if minutes < JUDGED_MINUTES_MIN:
        yield f"# growth is judged only in runs of {JUDGED_MINUTES_MIN} minutes or more"


def parse_flags():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("programs", type=lambda text: Path(text).resolve(), help="such as build/bin")
    parser.add_argument("--minutes", type=float, default=30)
    parser.add_argument("--seed", type=int, default=1, help="of the load and the faults")
    parser.add_argument("--phases", type=int, nargs="+", choices=(3, 4, 5), default=[3, 4, 5])
    parser.add_argument("--grow", action="store_true", help="the load adds keys and connections, so the run must fail")
    flags = parser.parse_args()
    if not flags.minutes > 0:
        parser.error("--minutes must be above 0")
    return flags


def main():
    flags = parse_flags()
    os.environ["SSL_CERT_FILE"] = os.devnull  # or python3-redis parses all public authorities for each connection
    for number in signal.SIGINT, signal.SIGTERM:
        signal.signal(number, lambda *_: is_interrupted.set())
    folder = Path(tempfile.mkdtemp(prefix="quintet-soak-"))
    print(f"real clusters for {flags.minutes:g} minutes, with seed {flags.seed}, in {folder}", flush=True)
    soaks = [Soak(phase, flags, folder) for phase in sorted(set(flags.phases))]
    began = time.monotonic()
    with concurrent.futures.ThreadPoolExecutor(len(soaks)) as pool:
        list(pool.map(Soak.run, soaks))
    if is_interrupted.is_set():
        shutil.rmtree(folder)
        sys.exit("interrupted")
    print_table(soaks)
    print(f"all together used {sum(os.times()[:4]) / (time.monotonic() - began):.2f} of a core")
    verdicts = list(verdicts_of(soaks, flags.minutes))
    print("\n".join(verdicts), flush=True)
    if any(verdict.startswith("not ok") for verdict in verdicts):
        (folder / "samples.json").write_text(json.dumps({soak.cluster.phase: soak.samples for soak in soaks}))
        sys.exit(f"kept: {folder}")
    shutil.rmtree(folder)


if __name__ == "__main__":
    main()
