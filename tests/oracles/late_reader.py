"""A client that sends a whole pipeline before it reads, as most libraries do."""
import concurrent.futures
import os

from servers import require

RULE = "a client may send 64 MiB before it reads"
PIPELINE_BYTES_MAX = 64 << 20
ROUNDS_MAX = 10_000


def draw_pipeline(run, round_with, ending):
    """`round_with(key, value)` gives requests that write and read the value, and count."""
    size = run.random.choice([PIPELINE_BYTES_MAX, *(int(2 ** run.random.uniform(16, 26)) for _ in range(7))])
    value_bytes_max = max(2 * size // ROUNDS_MAX, int(10 ** run.random.uniform(1, 6)))
    run.tell(f"a pipeline of {size} bytes, with values of up to {value_bytes_max}, and only then reads")
    pipeline = bytearray()
    while True:
        value = run.random.randbytes(run.random.randint(0, value_bytes_max))
        requests = round_with(b"late%d" % run.random.randrange(3), value)
        if len(pipeline) + len(requests) + len(ending) > size:
            return pipeline + ending
        pipeline += requests


def read_to_end(link):
    with link.makefile("rb") as answers:
        return answers.read()


def compare(run, connects, round_with, ending):
    """`ending` makes the server close."""
    pipeline = draw_pipeline(run, round_with, ending)
    original, quintet = (connect() for connect in connects)
    with concurrent.futures.ThreadPoolExecutor() as pool:  # memcached itself would block
        sent = pool.submit(original.sendall, pipeline)
        theirs = read_to_end(original)
        sent.result()
    try:
        quintet.sendall(pipeline)
    except (TimeoutError, ConnectionError) as error:
        require(False, RULE, f"it is stuck in send: {error!r}")
    if (ours := read_to_end(quintet)) != theirs:
        at = len(os.path.commonprefix([theirs, ours]))
        require(False, RULE, f"from byte {at} on, the answers are {ours[at:at + 80]}, not {theirs[at:at + 80]}")
