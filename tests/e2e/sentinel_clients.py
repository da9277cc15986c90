"""A client that writes by Sentinel's discovery, with the timeouts of docs/operations/failover.md.

Usage: sentinel_clients.py python3-redis|jedis [AUTHORITY PASSWORD]

For each line of input it writes until that succeeds, and prints the port that took the write. A line with
PORT,PORT… first makes a new client with these sentinels. AUTHORITY is the file for TLS. The programs beside this one
do the same with other libraries. They serve sentinel_test.py.
"""
import sys
import threading
from pathlib import Path
from typing import Any

import redis

sys.path.append(str(Path(__file__).parents[1]))
from harness.waiting import eventually  # noqa: E402

HOST = "127.0.0.1"
SERVICE = "quintet"
TIMEOUT_S = 0.5


class PythonClient:
    def __init__(self, ports: list[int], options: dict[str, Any]) -> None:
        sentinel = redis.Sentinel([(HOST, port) for port in ports], sentinel_kwargs=options, **options)
        self._store = sentinel.master_for(SERVICE)

    def write(self) -> int:
        self._store.set("k", "v")
        return int(self._store.connection_pool.master_address[1])

    def close(self) -> None:
        self._store.connection_pool.disconnect()


class JedisPool:
    """Does what Jedis's Sentinel pool does. A failed write never makes it ask again.

    It asks each sentinel whenever it connects to it, and then listens to +switch-master. The last word wins.
    """
    RECONNECT_S = 5

    def __init__(self, ports: list[int], options: dict[str, Any]) -> None:
        self._options = options
        self._master: tuple[str, int] | None = None
        self._stores: dict[tuple[str, int], Any] = {}
        self._closed = threading.Event()
        for port in reversed(ports):  # so it begins at the first one, as the other libraries do
            has_tried = threading.Event()
            threading.Thread(target=self._follow, args=(port, has_tried), daemon=True).start()
            has_tried.wait()

    def write(self) -> int:
        if (master := self._master) is None:
            raise redis.ConnectionError("no sentinel has named a master")
        if master not in self._stores:
            self._stores[master] = redis.Redis(*master, **self._options)
        self._stores[master].set("k", "v")
        return master[1]

    def close(self) -> None:
        self._closed.set()

    def _follow(self, port: int, has_tried: threading.Event) -> None:
        while not self._closed.is_set():
            try:
                self._listen(redis.Redis(HOST, port, decode_responses=True, **self._options), has_tried)
            except redis.RedisError:
                has_tried.set()
                self._closed.wait(self.RECONNECT_S)

    def _listen(self, sentinel: Any, has_tried: threading.Event) -> None:
        with sentinel, sentinel.pubsub() as channel:
            if named := sentinel.execute_command("SENTINEL", "GET-MASTER-ADDR-BY-NAME", SERVICE):
                self._master = named[0], int(named[1])
            channel.subscribe("+switch-master")
            while not self._closed.is_set():
                message = channel.get_message(timeout=TIMEOUT_S)
                has_tried.set()
                if message and message["type"] == "message":
                    service, _, _, host, port = message["data"].split()
                    if service == SERVICE:
                        self._master = host, int(port)


def main() -> None:
    library, *access = sys.argv[1:]
    options: dict[str, Any] = {"socket_timeout": TIMEOUT_S}
    if access:
        options |= {"ssl": True, "ssl_ca_certs": access[0], "password": access[1]}
    client: PythonClient | JedisPool | None = None
    for line in sys.stdin:
        if line.strip() or client is None:
            if client:
                client.close()
            ports = [int(port) for port in line.split(",")]
            client = JedisPool(ports, options) if library == "jedis" else PythonClient(ports, options)
        print(eventually(client.write, what="no write succeeds", despite=redis.RedisError), flush=True)


if __name__ == "__main__":
    main()
