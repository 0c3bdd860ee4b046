"""Runs a throwaway cluster of real etcd processes on loopback, for recordings and tests.

`run_etcd_cluster` starts the members on free ports, with their data in a temporary folder, and always removes both
afterwards. Each `Member` can be killed, stopped, paused and restarted, to inject faults.

The processes do not inherit the caller's ETCD_* variables. Each of these is a server option, and ETCD_CONFIG_FILE overrides all
other options, so the server could end up running on the caller's own data.
"""

import os
import resource
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass, field
from pathlib import Path

import urllib3

from kubeproof.conformance.record.etcd.client import REQUEST_S, Client, Failed
from kubeproof.conformance.record.etcd.member_log import MemberLog
from kubeproof.conformance.run.process.children import Child, Watchdog
from kubeproof.conformance.run.process.interruption import defer_signals
from kubeproof.conformance.run.process.program_output import read_answer
from kubeproof.impl.store.requests import RangeRequest

START_S = 30.0
STOP_S = 20.0
EXIT_S = 1.0
FILE_TOO_LARGE = b"file too large"
"""The error of a write beyond the process's limit."""
PANICS = "panic: ", "fatal error: "
"""The starts of the lines with which Go's runtime reports a crash."""
NOT_INSTALLED = "no etcd is installed: install Debian's etcd-server, or name a binary with --etcd"


class EtcdFailed(Exception):
    """An etcd did not start, or exited unexpectedly. The message has its panic or the end of its log."""


@dataclass(slots=True)
class Member:
    """An etcd process with its data. `arguments` is its command line."""

    name: str
    client_port: int
    folder: Path
    arguments: tuple[str, ...]
    process: Child | None = None
    log: MemberLog = field(default_factory=MemberLog)
    was_ended: bool = False
    """Whether we have ended its latest process."""
    _watchdog: Watchdog | None = None

    def connect(self, limit_s: float = REQUEST_S) -> Client:
        """Create a client for this member."""
        return Client(f"127.0.0.1:{self.client_port}", limit_s)

    def read_metric(self, name: str) -> float:
        """Return the value of a Prometheus metric, which must exist."""
        with urllib3.HTTPConnectionPool("127.0.0.1", self.client_port, timeout=REQUEST_S) as pool:
            lines = pool.request("GET", "/metrics").data.decode().splitlines()
        return float(next(line.split()[1] for line in lines if line.startswith(f"{name} ")))

    @property
    def is_running(self) -> bool:
        return self.process is not None and self.process.poll() is None

    @property
    def has_exited(self) -> bool:
        """Whether the process has ended without our doing."""
        return not (self.is_running or self.was_ended)

    def start(self) -> None:
        """Start the process on its data, without waiting until it responds."""
        self.close()
        with defer_signals(), self.log.open_pipe() as log:
            self.was_ended = False
            self.process = Child(
                self.arguments,
                env=make_etcd_environment(),
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                start_new_session=True,
            )
            self._watchdog = Watchdog(self.process.pid)

    def close(self) -> None:
        """Kill the process if it runs, even if it is paused, and end its watchdog."""
        with suppress(EtcdFailed):  # It does not run.
            self.kill()
        if self._watchdog:
            self._watchdog.close()
            self._watchdog = None

    def wait_until_healthy(self, limit_s: float = START_S) -> None:
        """Wait until the member responds as part of a cluster with a leader. Raises EtcdFailed."""
        deadline = time.monotonic() + limit_s
        while time.monotonic() < deadline:
            if not self.is_running:
                break
            with suppress(Failed), self.connect() as client:
                client.call(RangeRequest(b"\0"))  # a linearizable read
                return
            time.sleep(0.02)
        raise EtcdFailed(f"{self.name} is not healthy after {limit_s:g} s: {self.read_last_message()}")

    def kill(self) -> None:
        """Send SIGKILL. The operating system keeps what was written and not synced."""
        self._signal(signal.SIGKILL)
        assert self.process is not None
        with defer_signals():  # `wait` has the same lock as `poll` (Child).
            self.was_ended = self.process.wait(STOP_S) == -signal.SIGKILL

    @contextmanager
    def fail_writes(self) -> Iterator[None]:
        """Let no further write reach a file, and end the process after the block. This needs Linux, but no privileges.

        etcd logs a failed write before it exits. The blocked log holds it there, while its other threads go on responding.
        That is what clients see if a member crashes after a slow write that has not reached the disk.
        """
        assert self.process is not None
        offset = self.log.tell()
        with ExitStack() as stack:
            if sys.platform == "linux" and self.is_running:
                stack.enter_context(self.log.block())
                with suppress(ProcessLookupError):
                    resource.prlimit(self.process.pid, resource.RLIMIT_FSIZE, (0, 0))
            yield
        # On a busy machine, the process may not have got to its write yet.
        deadline = time.monotonic() + STOP_S
        while self.is_running and FILE_TOO_LARGE not in self.log.read(offset) and time.monotonic() < deadline:
            time.sleep(0.02)
        self._kill_after(EXIT_S)
        self.was_ended |= FILE_TOO_LARGE in self.log.read(offset)

    def stop(self) -> None:
        """Send SIGTERM, and SIGKILL if the process does not exit, as systemd does. A leader transfers its leadership first.

        A panic is no way to shut down, so it counts as an exit without our doing.
        """
        self._signal(signal.SIGTERM)
        self._kill_after(STOP_S)
        self.was_ended = not self.read_last_message().startswith(PANICS)

    def _kill_after(self, limit_s: float) -> None:
        if not self.wait_for_exit(limit_s):
            with suppress(EtcdFailed):  # It has exited just now.
                self.kill()

    def pause(self) -> None:
        """Send SIGSTOP to a process that is not paused, and wait until it has stopped or ended. Its clock continues."""
        self._signal(signal.SIGSTOP)
        assert self.process is not None
        os.waitid(os.P_PID, self.process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)  # Popen reaps it.

    def resume(self) -> None:
        """Send SIGCONT."""
        self._signal(signal.SIGCONT)

    def wait_for_exit(self, limit_s: float) -> bool:
        """Wait for the process to exit by itself, and return whether it did so in time."""
        deadline = time.monotonic() + limit_s
        while self.is_running and time.monotonic() < deadline:
            time.sleep(0.02)
        return not self.is_running

    def _signal(self, number: int) -> None:
        if self.process is None or not self.is_running:
            raise EtcdFailed(f"{self.name} has exited: {self.read_last_message()}")
        self.process.send_signal(number)

    def read_last_message(self) -> str:
        """Return the message of the member's panic, or else the last line of its log."""
        return self.log.explain_exit()


@dataclass(frozen=True, slots=True)
class Cluster:
    """The members of a cluster, in the order of their numbers."""

    members: tuple[Member, ...]
    version: str

    def find_leader(self) -> Member | None:
        """Return the member that reports itself as leader, if there is one."""
        for member in self.members:
            if member.is_running:
                with suppress(Failed), member.connect() as client:
                    status = client.fetch_status()
                    if status.leader == status.member:
                        return member
        return None


def find(binary: str | None) -> str | None:
    """Find an etcd: the named one, or else the installed one."""
    return shutil.which(binary or "etcd")


def make_etcd_environment() -> dict[str, str]:
    """Return the caller's environment without the options of etcd and its tools, except ETCD_UNSUPPORTED_ARCH."""
    return {
        name: value
        for name, value in os.environ.items()
        if name == "ETCD_UNSUPPORTED_ARCH" or not name.startswith(("ETCD_", "ETCDCTL_", "ETCDUTL_"))
    }


def read_etcd_version(binary: str) -> str:
    """Return the version of a binary, such as 3.5.33. Raises EtcdFailed if it prints none."""
    try:
        answer = read_answer([binary, "--version"], make_etcd_environment(), STOP_S)
    except (OSError, subprocess.TimeoutExpired) as problem:
        raise EtcdFailed(f"{binary} does not run: {problem}") from problem
    first = answer.partition(b"\n")[0].decode(errors="replace")
    if not first.startswith("etcd Version: "):
        raise EtcdFailed(f"{binary} --version: expected the version of etcd, got {first[:100]!r}")
    return first.removeprefix("etcd Version: ").strip()


def select_flags(binary: str, wanted: Mapping[str, object]) -> list[str]:
    """Return those of the flags that a binary has, with or without the prefix "experimental-". `--help` omits some."""
    flags = []
    for name, value in wanted.items():
        spellings = f"--{name}={value}", f"--experimental-{name}={value}"
        if flag := next((each for each in spellings if _accepts(binary, each)), None):
            flags.append(flag)
    return flags


def _accepts(binary: str, flag: str) -> bool:
    null = subprocess.DEVNULL
    with suppress(OSError, subprocess.SubprocessError):
        subprocess.run(
            [binary, "--version", flag], env=make_etcd_environment(), stdout=null, stderr=null, timeout=STOP_S, check=True
        )
        return True
    return False


@contextmanager
def run_etcd_cluster(binary: str, members: int = 1, more: Sequence[str] = ()) -> Iterator[Cluster]:
    """Run a cluster of new members. At the end they are killed, and their data is removed. Raises EtcdFailed."""
    version = read_etcd_version(binary)
    folder = Path(tempfile.mkdtemp(prefix="kubeproof-etcd-"))
    cluster = Cluster(tuple(_configure_members(binary, folder, members, more)), version)
    try:
        for member in cluster.members:
            member.start()
        for member in cluster.members:
            member.wait_until_healthy()
        yield cluster
    finally:
        with defer_signals():
            for member in cluster.members:
                member.close()
            shutil.rmtree(folder, ignore_errors=True)


def _configure_members(binary: str, folder: Path, count: int, more: Sequence[str]) -> Iterator[Member]:
    ports = find_free_ports(2 * count)
    peers = {f"m{number + 1}": f"http://127.0.0.1:{ports[2 * number]}" for number in range(count)}
    for number, (name, peer) in enumerate(peers.items()):
        client = f"http://127.0.0.1:{ports[2 * number + 1]}"
        options = {
            "name": name,
            "data-dir": str(folder / name),
            "listen-peer-urls": peer,
            "initial-advertise-peer-urls": peer,
            "listen-client-urls": client,
            "advertise-client-urls": client,
            "initial-cluster": ",".join(f"{peer_name}={url}" for peer_name, url in peers.items()),
            "initial-cluster-token": folder.name,
        }
        arguments = [binary, *(f"--{key}={value}" for key, value in options.items()), *more]
        yield Member(name, ports[2 * number + 1], folder, tuple(arguments))


def find_free_ports(count: int) -> list[int]:
    """Find free ports of the loopback interface, for servers that bind with SO_REUSEADDR, as those of Go and kubeproof do.

    A server takes seconds to start, and another process may ask for a free port meanwhile. So each port is left with a
    connection in the state TIME_WAIT, and for a minute Linux gives it only to a process that names it.
    """
    with ExitStack() as stack:
        listeners = [stack.enter_context(socket.create_server(("127.0.0.1", 0))) for _ in range(count)]
        for listener in listeners:
            with socket.create_connection(listener.getsockname()):
                accepted, _ = listener.accept()
                accepted.close()  # The side that closes first enters TIME_WAIT.
        return [listener.getsockname()[1] for listener in listeners]
