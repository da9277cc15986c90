"""The longest command crosses narrow links between real processes."""
import contextlib
import socket
import threading
import time

from processes import ask, eventually
from replicas_by_hand import run_tests, test

MIB = 1024 * 1024
BYTES_A_SECOND = 4 * MIB  # so one command takes longer than every election timeout
PART_BYTES = 32 * 1024


def carry(source, sink):
    with contextlib.suppress(OSError):
        while part := source.recv(PART_BYTES):
            time.sleep(len(part) / BYTES_A_SECOND)
            sink.sendall(part)
    with contextlib.suppress(OSError):
        sink.shutdown(socket.SHUT_RDWR)


def narrow_link(cluster, node):
    """Returns an address that leads to the node."""
    listener = socket.create_server(("127.0.0.1", 0))
    listener.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, PART_BYTES)
    cluster.held.append(listener)
    port = int(cluster.rpc[node].split(":")[1])

    def accept():
        while listener.fileno() >= 0:
            with contextlib.suppress(OSError):
                near = listener.accept()[0]
                far = socket.create_connection(("127.0.0.1", port))
                for ends in (near, far), (far, near):
                    ends[0].setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                    threading.Thread(target=carry, args=ends, daemon=True).start()

    threading.Thread(target=accept, daemon=True).start()
    return f"127.0.0.1:{listener.getsockname()[1]}"


def write_the_longest_command(cluster):
    """The longest batch of a client. Its answer may be UNKNOWN, if the write takes effect."""
    one = cluster.replicas[1]
    batch = ["MULTI", *(f"PUT long{i} ".ljust(MIB + len("PUT  "), "x") for i in range(4)), "EXEC"]
    eventually(lambda: ask(one.ports["tcp"], batch)[-1].startswith(("OK", "UNKNOWN")))
    cluster.replicas[2].comes_to_answer("GET long3", "VALUE x")
    cluster.works()


@test(3, 4, 5, size=2)
def the_longest_command_is_written_over_the_only_connection_of_two_members(cluster):
    cluster.start_all()
    cluster.works()
    cluster.start(1, routes=f"2={cluster.address()}")
    cluster.start(2, routes=f"1={narrow_link(cluster, 1)}")
    cluster.works()
    write_the_longest_command(cluster)


run_tests()
