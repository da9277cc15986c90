"""Plays seeds in parallel. Of a seed that fails it prints the story, and the command that repeats it.

A seed fixes every choice of the test. The kernel schedules the programs, so a fault may need several runs.
"""
import argparse
import collections
import concurrent.futures
import os
import pathlib
import random
import shutil
import subprocess
import sys
import tempfile
import traceback

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1]))
from harness.sandbox import Sandbox  # noqa: E402

STORIES_MAX = 5
MEMORY_FOLDER = "/dev/shm"
FOLDER_BYTES_MAX = 384 << 20  # of one seed: each of two replicas reserves segments of its journal


class Fault(Exception):
    """A program broke `rule`."""

    def __init__(self, rule, detail):
        super().__init__(f"{rule}: {detail}")
        self.rule = rule


def require(holds, rule, detail):
    if not holds:
        raise Fault(rule, detail)


class Run(Sandbox):
    """The sandbox of one seed, with its random choices and its story."""

    def __init__(self, options, seed):
        super().__init__(options.programs, options.certificate.parent)
        self.random = random.Random(seed)
        self.timeout_s = options.timeout
        self.certificate = options.certificate
        self.story = []

    def tell(self, sentence):
        self.story.append(sentence)

    def chance(self, share):
        return self.random.random() < share

    def pick(self, **weights):
        return self.random.choices(list(weights), list(weights.values()))[0]

    def start(self, *words, **how):
        process = super().start(*words, **how)
        self.tell(process.command)
        return process

    def tls_flags(self):
        return ["--tls-cert", self.certificate, "--tls-key", self.certificate, "--tls-ca", self.certificate]


def make_certificate(folder):
    """One file with a key and a self-signed certificate, for both sides."""
    key, certificate = folder / "key.pem", folder / "tls.pem"
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                    "-days", "90", "-subj", "/CN=test", "-addext", "subjectAltName=IP:127.0.0.1",
                    "-keyout", key, "-out", certificate], check=True, capture_output=True)
    certificate.write_text(certificate.read_text() + key.read_text())
    certificate.chmod(0o600)
    return certificate


def play_seed(play, options, seed):
    """None, or the broken rule and the story."""
    with Run(options, seed) as run:
        try:
            play(run)
            return None
        except Fault as fault:
            return fault.rule, [*run.story, f"FAULT: {fault}"]
        except Exception:
            return "the test runs to its end", [*run.story, traceback.format_exc()]


def parse_options(purpose):
    parser = argparse.ArgumentParser(description=purpose, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("programs", type=lambda path: pathlib.Path(path).resolve(), help="their folder: build/bin")
    parser.add_argument("--seed", type=int, default=1, help="the first seed (1)")
    parser.add_argument("--seeds", type=int, default=1, help="how many (1)")
    parser.add_argument("--jobs", type=int, default=2 * len(os.sched_getaffinity(0)), help="seeds at once (2 a core)")
    parser.add_argument("--timeout", type=float, default=20, help="seconds until a missing event is a fault (20)")
    return parser.parse_args()


def fastest_folder(jobs):
    has_room = os.access(MEMORY_FOLDER, os.W_OK) and shutil.disk_usage(MEMORY_FOLDER).free > jobs * FOLDER_BYTES_MAX
    return MEMORY_FOLDER if has_room else None


def main(play, purpose):
    options = parse_options(purpose)
    seeds = range(options.seed, options.seed + options.seeds)
    failed = collections.defaultdict(list)
    with tempfile.TemporaryDirectory(prefix="lives-", dir=fastest_folder(options.jobs)) as folder:
        options.certificate = make_certificate(pathlib.Path(folder))
        with concurrent.futures.ProcessPoolExecutor(options.jobs) as pool:
            results = pool.map(play_seed, [play] * len(seeds), [options] * len(seeds), seeds)
            for seed, result in zip(seeds, results):
                if result:
                    rule, story = result
                    failed[rule].append(seed)
                    shown = story if sum(map(len, failed.values())) <= STORIES_MAX else story[-1:]
                    print(f"seed {seed}:", *shown, sep="\n  ")
                    print(f"  repeat: {sys.argv[0]} {options.programs} --seed {seed}", flush=True)
    for rule, its_seeds in failed.items():
        print(f"not ok {rule}: broken in {len(its_seeds)} of {len(seeds)} seeds:", *its_seeds)
    if not failed:
        print(f"ok {pathlib.Path(sys.argv[0]).stem}: seeds {seeds[0]} to {seeds[-1]} hold")
    sys.exit(1 if failed else 0)
