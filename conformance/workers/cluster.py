"""Runs workers as actors on the machines of a ray cluster, for the option `--ray`.

`Cluster` is a pool for independent tasks (pool.py), and can also start a team of stateful workers (team.py). This is the only
module that imports ray, and only when a cluster is requested.

Each machine needs the same version of kubeproof. Workers read files under the same names as this process, so the input must be
in a folder that all machines share. Files that a worker writes for the user, such as counterexamples, come back with its
result.

A time limit counts from the start of each task. If a worker is lost, its task is retried once, and is `unknown` if that fails.
"""

import logging
import os
import shutil
import socket
import tempfile
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from importlib.util import find_spec
from pathlib import Path
from typing import Any, NamedTuple
from uuid import uuid4

from kubeproof.conformance.run.disk.outputs import redirect_evidence
from kubeproof.conformance.run.disk.unfinished import hash_program
from kubeproof.conformance.run.process.extras import format_install_command
from kubeproof.conformance.run.process.internal_errors import keep_traceback
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.workers.executor import WorkerLost
from kubeproof.conformance.workers.pool import Pool
from kubeproof.conformance.workers.team import Member, Team

OPTION = "--ray"
RUNNING = "auto"
"""The address of the cluster that this machine belongs to."""
CONNECT_S = 5.0
SOURCES = ("models", "impl", "conformance")


def connect(address: str) -> Any:
    """Join a running cluster, and return the module ray. Raises InvalidInput if there is none at this address."""
    if find_spec("ray") is None:
        raise InvalidInput(OPTION, None, f"needs the extra `scale`: {format_install_command('scale')}")
    if address != RUNNING:
        _require_listener(address)
    os.environ.setdefault("RAY_NUM_REDIS_GET_RETRIES", "1")  # for a program that accepts connections, but is no cluster
    import ray
    import ray._private.worker

    # It reports lost workers on standard output, which is for results; `receive` reports them, too.
    ray._private.worker.print_to_stdstream = lambda *_, **__: None
    if not ray.is_initialized():
        try:
            ray.init(address=address, log_to_driver=False, logging_level=logging.ERROR)
        except Exception as error:  # of several kinds, for a program that is no cluster, or one of another version
            raise InvalidInput(OPTION, None, f"expected a ray cluster at {address}: {_summarize_error(error)}") from None
    return ray


def _require_listener(address: str) -> None:
    """Require that something listens there: ray itself would try for a minute."""
    host, colon, port = address.rpartition(":")
    if not host or not colon or not port.isdecimal():
        raise InvalidInput(OPTION, None, f"expected HOST:PORT or {RUNNING}, got {address!r}")
    try:
        socket.create_connection((host.strip("[]"), int(port)), CONNECT_S).close()
    except (OSError, OverflowError) as error:
        raise InvalidInput(OPTION, None, f"expected a ray cluster at {address}: {_summarize_error(error)}") from None


def _summarize_error(error: Exception) -> str:
    lines = str(error).strip().splitlines()
    return lines[0] if lines else type(error).__name__


class WorkerEnvironment(NamedTuple):
    """What a worker must share with the main process: the working and temporary folders, and the digest of the code."""

    current: str
    temporary: str
    program: str

    def prepare(self) -> None:
        """Adopt this environment in a worker. Raises InvalidInput if the worker runs another version of kubeproof."""
        if hash_program(SOURCES) != self.program:
            raise InvalidInput(OPTION, None, f"expected the same version of kubeproof on {socket.gethostname()} as here")
        if Path(self.current).is_dir():
            os.chdir(self.current)


class Cluster(Pool["Actor"]):
    """A pool with one worker per processor of the cluster. As machines come and go, a lost task is retried once."""

    attempts = 2

    def __init__(self, address: str) -> None:
        self._ray = connect(address)
        self.size = int(self._ray.cluster_resources().get("CPU", 0))
        if not self.size:
            raise InvalidInput(OPTION, None, f"expected a cluster with processors at {address}")
        self._program = hash_program(SOURCES)

    def _describe_environment(self) -> WorkerEnvironment:
        """After it has connected, `verify` changes to the folder of its configuration, and `--out` becomes the temporary one."""
        return WorkerEnvironment(str(Path.cwd()), tempfile.gettempdir(), self._program)

    def gather(self, make: Callable[[int], Member]) -> Team:
        """Make a team with a member on each processor."""
        return RayTeam(self._ray, self.size, make, self._describe_environment())

    def start(self, work: Callable[[Any], Any], number: int) -> Actor:
        """Start an actor, as soon as a processor is free."""
        remote = self._ray.remote(_TaskActor).options(num_cpus=1)
        return Actor(self._ray, remote.remote(work, self._describe_environment()), number)

    def wait_for_ready(self, workers: Collection[Actor]) -> Iterable[Actor]:
        """Wait for the results of the workers."""
        by_result = {worker.result: worker for worker in workers}
        done, _ = self._ray.wait([*by_result], timeout=0.5)
        return [by_result[result] for result in done]


class Actor:
    """A worker somewhere in the cluster. `result` refers to that of its task."""

    def __init__(self, ray: Any, handle: Any, number: int) -> None:
        self._ray = ray
        self._handle = handle
        self._number = number
        self.result: Any = None

    def send(self, task: Any) -> None:
        """Call the actor."""
        self.result = self._handle.do.remote(task)

    def receive(self) -> Any:
        """Get the result, and write the files that came with it."""
        try:
            result, files = self._ray.get(self.result)
        except self._ray.exceptions.RayError as error:
            raise WorkerLost(f"worker {self._number} of the cluster was lost: {_summarize_error(error)}") from None
        for name, content in files.items():
            Path(name).parent.mkdir(parents=True, exist_ok=True)
            Path(name).write_bytes(content)
        return result

    def close(self) -> None:
        """Free its processor."""
        self._ray.kill(self._handle)

    stop = close


class _TaskActor:
    """The remote side of an `Actor`."""

    def __init__(self, work: Callable[[Any], Any], environment: WorkerEnvironment) -> None:
        self._work = work
        self._place = environment
        self._is_prepared = False

    def do(self, task: Any) -> tuple[Any, Mapping[str, bytes]]:
        """Run a task. Returns its result or exception, and the files that it has written to the temporary folder."""
        name = f"kubeproof-{uuid4().hex}"
        folder = Path(self._place.temporary, name)
        try:
            if not self._is_prepared:
                self._place.prepare()
                self._is_prepared = True
            try:
                folder.mkdir(parents=True)
            except OSError:  # A worker need not be able to write below `--out`.
                folder = Path(tempfile.gettempdir(), name)
                folder.mkdir()
            with redirect_evidence(folder):
                result = self._work(task)
        except Exception as error:
            result = keep_traceback(error)
        written = {str(path): path.read_bytes() for path in folder.rglob("*") if path.is_file()}
        shutil.rmtree(folder, ignore_errors=True)
        return result, written


class RayTeam:
    """A team of actors. Results go from one to another through the object store of ray."""

    def __init__(self, ray: Any, size: int, make: Callable[[int], Member], environment: WorkerEnvironment) -> None:
        self.size = size
        self._ray = ray
        remote = ray.remote(_MemberActor).options(num_cpus=1)
        self._handles = [remote.remote(make, number, environment) for number in range(size)]

    def share(self, value: Any) -> Any:
        """Put a value into the object store."""
        return self._ray.put(value)

    def call(self, member: int, method: str, *arguments: Any, results: int = 1) -> list[Any]:
        """Call an actor."""
        references = self._handles[member].call.options(num_returns=results).remote(method, *arguments)
        return [references] if results == 1 else references

    def fetch(self, references: Sequence[Any], check: Callable[[], None]) -> list[Any]:
        """Get results from the object store."""
        waiting = [*references]
        try:
            while waiting:
                check()
                _, waiting = self._ray.wait(waiting, num_returns=len(waiting), timeout=0.5, fetch_local=False)
            return list(self._ray.get([*references]))
        except self._ray.exceptions.RayTaskError as error:
            raise error.cause from None
        except self._ray.exceptions.RayError as error:
            raise WorkerLost(f"a worker of the cluster was lost: {_summarize_error(error)}") from None

    def end(self) -> None:
        """Kill the actors."""
        for handle in self._handles:
            self._ray.kill(handle)


class _MemberActor:
    """The remote side of one member of a team."""

    def __init__(self, make: Callable[[int], Member], number: int, environment: WorkerEnvironment) -> None:
        self._make = make
        self._number = number
        self._place = environment
        self._member: Member = None

    def call(self, method: str, *arguments: Any) -> Any:
        """Call a method of the object, which the first call makes: ray hides exceptions of constructors."""
        try:
            if self._member is None:
                self._place.prepare()
                self._member = self._make(self._number)
            results = getattr(self._member, method)(*arguments)
        except Exception as error:
            raise keep_traceback(error) from None
        return results if len(results) > 1 else results[0]
