"""Runs a process in an imitation of a pod: with private files at fixed paths, a host name, and a loopback-only network.

An unmodified operator may expect its service account under /var/run/secrets, and listen on fixed ports. With a `Pod` for each
replica, it finds those files, parallel tests do not collide, and its connections cannot leave the test. The Linux namespaces
behind a pod are created by a helper process (namespaces.py), whose client is `Runtime`.

`Host` has the same interface without isolation, for systems that have no namespaces.
"""

import asyncio
import errno
import fcntl
import json
import os
import socket
import struct
import subprocess
import sys
from collections.abc import Mapping, Sequence
from contextlib import suppress
from pathlib import Path

import psutil

from kubeproof.conformance.operators.harness.sandbox import namespaces
from kubeproof.conformance.operators.harness.surroundings import Address
from kubeproof.conformance.run.process.interruption import defer_signals

# From netdevice(7).
SIOCSIFFLAGS = 0x8914
SIOCSIFADDR = 0x8916
SIOCSIFNETMASK = 0x891C
IFF_UP = 1
LISTEN = "0A"
"""The state of a socket in /proc/net/tcp."""


class Runtime:
    """The process that makes the pods of a harness (namespaces.py). Raises OSError if the system forbids that."""

    def __init__(self, *, has_host_network: bool) -> None:
        if sys.platform != "linux":
            raise OSError(errno.ENOSYS, "only Linux has them")
        self.has_host_network = has_host_network
        self._channel, theirs = socket.socketpair(type=socket.SOCK_SEQPACKET)
        with theirs:
            self._process = subprocess.Popen(
                [sys.executable, "-I", "-S", namespaces.__file__, str(theirs.fileno())],
                stdin=subprocess.DEVNULL,
                stdout=subprocess.DEVNULL,
                stderr=subprocess.DEVNULL,
                pass_fds=[theirs.fileno()],
                start_new_session=True,
            )
        try:
            self._receive()
            Pod(self).close()  # A system may allow some kinds of namespaces and not others.
        except OSError:
            self.close()
            raise

    def call(self, name: str, *files: int, **arguments: object) -> int:
        """Call a method in that process. Raises its OSError."""
        with defer_signals():
            namespaces.send(self._channel, [name, arguments], [*files])
            return self._receive()

    def close(self) -> None:
        """End that process."""
        self._channel.close()
        self._process.kill()
        self._process.wait()

    def _receive(self) -> int:
        response, files, _, _ = socket.recv_fds(self._channel, 4096, 1)
        if not response:
            raise OSError(errno.EPIPE, "the process that makes namespaces has ended")
        result, error = json.loads(response)
        if error:
            raise OSError(*error)
        return int(files[0] if files else result)


class Container:
    """A command in a pod. It is a child of the runtime, and offers what the harness uses of a Popen."""

    def __init__(self, runtime: Runtime, pid: int) -> None:
        self.pid = pid
        self._runtime = runtime
        self._exit_code: int | None = None

    def poll(self) -> int | None:
        """Return its exit code; None while it runs."""
        if self._exit_code is None:
            with open(f"/proc/{self.pid}/stat", "rb", buffering=0) as file:
                state = file.read(512).rpartition(b")")[2].split(maxsplit=1)[0]
            if state == b"Z":
                return self.wait()
        return self._exit_code

    def wait(self) -> int:
        """Wait for its end, and return its exit code."""
        if self._exit_code is None:
            self._exit_code = self._runtime.call("wait", pid=self.pid)
        return self._exit_code


class Host:
    """Where a process runs without a pod: it has the files and the network of this machine."""

    has_own_network = False

    def open_socket(self, family: int = socket.AF_INET, kind: int = socket.SOCK_STREAM) -> socket.socket:
        """Return a new socket of its network."""
        return socket.socket(family, kind)

    def listen(self, address: str, port: int, kind: int = socket.SOCK_STREAM) -> socket.socket:
        """Return a socket that listens in its network. Port 0 is any free one. Raises OSError."""
        listener = self.open_socket(socket.AF_INET6 if ":" in address else socket.AF_INET, kind)
        try:
            listener.setblocking(False)
            listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            listener.bind((address, port))
            if kind == socket.SOCK_STREAM:
                # Each connection inherits it. Otherwise the body of a response waits 40 ms for the client to confirm the head.
                listener.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                listener.listen()
        except OSError:
            listener.close()
            raise
        return listener

    def start(
        self, command: Sequence[str], environment: Mapping[str, str], directory: str | None, output: int
    ) -> subprocess.Popen[bytes] | Container:
        """Start a command in a session of its own. Raises OSError."""
        return subprocess.Popen(
            command,
            env=environment,
            cwd=directory,
            stdin=subprocess.DEVNULL,
            stdout=output,
            stderr=output,
            start_new_session=True,
        )

    def find_listeners(self, pids: set[int]) -> set[tuple[str, int]]:
        """Return the addresses and TCP ports on which these processes listen."""
        found = set()
        for pid in pids:
            with suppress(psutil.Error):
                for connection in psutil.Process(pid).net_connections("tcp"):
                    if connection.status == psutil.CONN_LISTEN and connection.laddr:
                        found.add((connection.laddr[0], connection.laddr[1]))
        return found

    def close(self) -> None:
        """Release what it holds."""


class Pod(Host):
    """The namespaces of one replica or stub. `mounts` has the file or folder that its processes find at each path."""

    def __init__(self, runtime: Runtime) -> None:
        self.mounts: dict[str, Path] = {}
        self.has_own_network = not runtime.has_host_network
        self._runtime = runtime
        self._networks = [runtime.call("open_network")] if self.has_own_network else []
        self._addresses: list[str] = []
        self._listeners: set[int] = set()
        """The inodes of the harness's listeners."""
        if self.has_own_network:
            self._control = self.open_socket(kind=socket.SOCK_DGRAM)
            fcntl.ioctl(self._control, SIOCSIFFLAGS, struct.pack("16sH22x", b"lo", IFF_UP))

    def open_socket(self, family: int = socket.AF_INET, kind: int = socket.SOCK_STREAM) -> socket.socket:
        """Return a new socket of its network."""
        if not self.has_own_network:
            return super().open_socket(family, kind)
        return socket.socket(fileno=self._runtime.call("open_socket", *self._networks, family=family, kind=kind))

    def listen(self, address: str, port: int, kind: int = socket.SOCK_STREAM) -> socket.socket:
        """Listen on any address: one that its loopback interface lacks is added to that. Raises OSError."""
        if not address.startswith(("127.", "::")) and address not in self._addresses:
            self._add_address(address)
        listener = super().listen(address, port, kind)
        self._listeners.add(os.fstat(listener.fileno()).st_ino)
        return listener

    def start(self, command: Sequence[str], environment: Mapping[str, str], directory: str | None, output: int) -> Container:
        """Start a command in a session of its own. Raises OSError."""
        pid = self._runtime.call(
            "start",
            output,
            *self._networks,
            command=command,
            environment=environment,
            directory=os.path.abspath(directory or os.curdir),
            mounts={target: str(source) for target, source in self.mounts.items()},
        )
        return Container(self._runtime, pid)

    def find_listeners(self, pids: set[int]) -> set[tuple[str, int]]:
        """Return the addresses and TCP ports on which these processes listen. psutil reads only the harness's own network."""
        if not self.has_own_network:
            return super().find_listeners(pids)
        found = set()
        for table in ("tcp", "tcp6"):
            for line in _read_table(pids, table)[1:]:
                _, local, _, state, *_, inode = line.split()[:10]
                if state == LISTEN and int(inode) not in self._listeners:
                    found.add(_parse_address(local))
        return found

    def close(self) -> None:
        """Release its network, which ends with its last process and socket."""
        if self._networks:
            self._control.close()
            os.close(self._networks.pop())

    def _add_address(self, address: str) -> None:
        assert self.has_own_network
        self._addresses.append(address)
        alias = f"lo:{len(self._addresses)}".encode()
        for request, value in ((SIOCSIFADDR, address), (SIOCSIFNETMASK, "255.255.255.255")):
            fcntl.ioctl(self._control, request, struct.pack("16sH2x4s16x", alias, socket.AF_INET, socket.inet_aton(value)))


async def connect(host: Host, address: Address) -> socket.socket:
    """Connect to an address in a network. Raises OSError."""
    connection = host.open_socket(socket.AF_INET6 if ":" in address[0] else socket.AF_INET)
    try:
        connection.setblocking(False)
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        await asyncio.get_running_loop().sock_connect(connection, address)
    except BaseException:
        connection.close()
        raise
    return connection


def _read_table(pids: set[int], name: str) -> list[str]:
    """Return the lines of a file in /proc/net, as these processes of one network have it."""
    for pid in pids:
        with suppress(OSError):
            return Path(f"/proc/{pid}/net/{name}").read_text("ascii").splitlines()
    return []


def _parse_address(text: str) -> tuple[str, int]:
    """Parse an address with its port. The kernel prints words of 32 bits in the machine's byte order."""
    words, _, port = text.partition(":")
    packed = b"".join(struct.pack("=I", int(words[start : start + 8], 16)) for start in range(0, len(words), 8))
    return socket.inet_ntop(socket.AF_INET if len(packed) == 4 else socket.AF_INET6, packed), int(port, 16)
