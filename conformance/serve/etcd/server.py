"""The entry point of `kubeproof serve --etcd`: serves the reference's etcd over gRPC until it is stopped.

Real clients, such as etcdctl or kube-apiserver, can use it as their store, optionally with documented bugs injected. It runs
either a single member that responds immediately (member.py), or a simulated cluster in real time with a port for each member
(members.py). The clients' operations can be recorded for `kubeproof check`.
"""

from __future__ import annotations

import asyncio
import signal
import time
from collections.abc import Callable, Collection, Sequence
from typing import TYPE_CHECKING, Any, NamedTuple

from kubeproof.conformance.run.settings.names import require_known
from kubeproof.conformance.serve.concealing.lines import ConcealedHistory
from kubeproof.conformance.serve.etcd.listening import listen, start
from kubeproof.conformance.serve.etcd.member import RunningMember
from kubeproof.conformance.serve.etcd.service import Service
from kubeproof.conformance.serve.etcd.tls import Tls, require_protected
from kubeproof.conformance.serve.pace import Pace
from kubeproof.conformance.serve.run_file import open_run
from kubeproof.conformance.systems.etcd.recording import Recording
from kubeproof.impl.etcd.bugs import KNOWN_BUGS as ETCD_BUGS
from kubeproof.impl.etcd.bugs import Bugs as EtcdBugs
from kubeproof.impl.etcd.member import MemberOptions
from kubeproof.impl.etcd.server import ServerOptions
from kubeproof.impl.store import KNOWN_BUGS as STORE_BUGS
from kubeproof.impl.store import Bugs as StoreBugs
from kubeproof.impl.store import Options as StoreOptions
from kubeproof.impl.store import Version

if TYPE_CHECKING:  # otherwise one member would wait for the code of a whole cluster
    from kubeproof.conformance.systems.kubernetes.simulation.plan import Plan

CLOSING_S = 1

Ready = Callable[[Sequence[str]], None]
"""A callback that gets the URLs of the members."""


class Options(NamedTuple):
    """The options of `kubeproof serve --etcd`.

    `port` is that of the first member; 0 is any free one. Without `out` nothing is recorded. `bugs` are names of switches.

    With a plan, the store is a simulated cluster with `plan.masters` members.
    """

    address: str = "127.0.0.1"
    port: int = 0
    out: str | None = None
    bugs: tuple[str, ...] = ()
    plan: Plan | None = None
    tls: Tls | None = None
    allows_unauthenticated: bool = False
    """Whether clients of other machines need no certificate."""
    keeps_values: bool = False
    """Whether the Run has the objects of Kubernetes."""


def serve(options: Options, ready: Ready) -> str | None:
    """Serve until SIGTERM or Ctrl-C. Returns the message if a member panics that is alone, else None. Raises InvalidInput."""
    if not options.allows_unauthenticated:
        require_protected(options.address, options.tls)
    member = make_member_options(options.bugs)
    with open_run(options.out) as file:
        plan = options.plan._asdict() if options.plan else {"bugs": options.bugs}
        started = time.monotonic()
        recording = Recording(
            ConcealedHistory(file) if file and not options.keeps_values else file,
            "kubeproof serve --etcd",
            {"server": Version.V3_6.release, **plan},
            lambda: int((time.monotonic() - started) * 1000),
        )
        if options.plan:
            return asyncio.run(_serve_members(options, options.plan, recording, ready))
        return asyncio.run(_serve_one(options, member, recording, ready))


def make_member_options(bugs: Collection[str]) -> MemberOptions:
    """Return the options of a member with these bugs. Raises InvalidInput if one is unknown."""
    require_known("--bug", bugs, sorted({**STORE_BUGS, **ETCD_BUGS}))
    store_bugs = StoreBugs(**{name: True for name in bugs if name in STORE_BUGS})
    etcd_bugs = EtcdBugs(**{name: True for name in bugs if name in ETCD_BUGS})
    return MemberOptions(ServerOptions(StoreOptions(bugs=store_bugs), bugs=etcd_bugs))


async def _serve_one(options: Options, settings: MemberOptions, recording: Recording, ready: Ready) -> str | None:
    ended = _watch_signals()
    server, url = listen(options.address, options.port, options.tls)
    member = RunningMember(settings, url, lambda: time.monotonic_ns() // 1_000_000, lambda panic: _end(ended, panic))
    recording.write("start", "m1")
    await start(server, Service("m1", member, recording))
    ready([url])
    while not ended.done():
        await asyncio.wait([ended], timeout=settings.tick_ms / 1000)
        member.tick()
    if panic := ended.result():
        recording.write("panic", "m1", reason=panic)
    member.stop()
    await server.stop(CLOSING_S)
    return panic


async def _serve_members(options: Options, plan: Plan, recording: Recording, ready: Ready) -> None:
    from kubeproof.conformance.serve.etcd.members import Members

    ended = _watch_signals()
    listening = [listen(options.address, options.port and options.port + number, options.tls) for number in range(plan.masters)]
    cluster = Members(plan, lambda name, where, seconds: recording.write("fault", where, name=name, seconds=seconds))
    pace = Pace(cluster.world)
    for number, ((server, _), member) in enumerate(zip(listening, cluster.expose_members(pace.wake), strict=True), 1):
        recording.write("start", f"m{number}")
        await start(server, Service(f"m{number}", member, recording))
    ready([url for _, url in listening])
    running: asyncio.Future[Any] = asyncio.ensure_future(pace.run())
    either: list[asyncio.Future[Any]] = [ended, running]
    await asyncio.wait(either, return_when=asyncio.FIRST_COMPLETED)
    if running.done():
        running.result()
    cluster.stop()
    await asyncio.gather(*[server.stop(CLOSING_S) for server, _ in listening])
    running.cancel()


def _watch_signals() -> asyncio.Future[str | None]:
    """Return a future that is done at the first termination signal."""
    loop = asyncio.get_running_loop()
    ended: asyncio.Future[str | None] = loop.create_future()
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        if signal.getsignal(number) is not signal.SIG_IGN:
            loop.add_signal_handler(number, _end, ended, None)
    return ended


def _end(ended: asyncio.Future[str | None], panic: str | None) -> None:
    if not ended.done():
        ended.set_result(panic)
