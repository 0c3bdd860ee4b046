"""Runs the reference API server for one envtest suite, configured by kube-apiserver's flags and by environment variables.

kube_apiserver.py calls `serve`. Unlike `kubeproof serve`, it uses the suite's port and certificates, and records no Run.
"""

import asyncio
import gc
import os
from collections.abc import Sequence
from contextlib import closing
from random import Random

from kubeproof.conformance.envtest.arguments import IGNORE, Arguments
from kubeproof.conformance.envtest.flags import Flags, read_flags
from kubeproof.conformance.envtest.store import open_store
from kubeproof.conformance.envtest.users import UsersApplication
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.serve.destinations import Destinations
from kubeproof.conformance.serve.handler import Clock, Handler, read_timestamp
from kubeproof.conformance.serve.https import Background, listen, serve_https
from kubeproof.conformance.serve.journal import Journal
from kubeproof.conformance.serve.process import GARBAGE_THRESHOLDS, raise_limit_of_open_files
from kubeproof.conformance.serve.recording import Recording
from kubeproof.conformance.systems.kubernetes.in_process.libraries import LIBRARIES
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver import run_events
from kubeproof.impl.apiserver.access import Access
from kubeproof.impl.apiserver.alone import Alone
from kubeproof.impl.release import Release

CONTROLLERS = "KUBEPROOF_ENVTEST_CONTROLLERS"
WEBHOOK_NETWORKS = "KUBEPROOF_ENVTEST_WEBHOOK_NETWORKS"
POLL_S = 1


def serve(words: Sequence[str], suite: int, release: Release) -> None:
    """Serve until SIGTERM, or until the parent process `suite` has exited. Raises InvalidInput."""
    ignored = _split_variable(IGNORE)
    flags = read_flags(Arguments("kube-apiserver", words, ignored), release)
    raise_limit_of_open_files()
    with closing(open_store(flags.etcd_url, ignored)) as journal:
        _serve_store(flags, journal, suite)


def _serve_store(flags: Flags, journal: Journal, suite: int) -> None:
    clock = Clock(read_timestamp)
    access = Access(flags.authorization)
    alone = Alone(clock, Random(), journal.store, libraries=LIBRARIES, access=access, settings=flags.settings)
    journal.sync()
    recording = Recording(None, run_events.Options(seed=0, time=clock.time))
    handler = Handler(alone, clock, journal.sync, recording, _read_destinations())
    tasks: list[Background] = [handler.wait_for_failure, lambda: _wait_for_exit(suite)]
    if flags.compaction_s:
        tasks.append(lambda: handler.compact_regularly(flags.compaction_s))
    streams = None
    if words := _split_variable(CONTROLLERS):
        from kubeproof.conformance.envtest.components import find_omitted, start_components
        from kubeproof.conformance.serve.pod_streams import PodStreams
        from kubeproof.impl.node.stand_in import StandIn

        root_ca = flags.tls.certificate.read_text()
        tasks.append(start_components(find_omitted(CONTROLLERS, words), handler, root_ca, flags.settings.release).run)
        streams = PodStreams(StandIn(()), alone.handle)

    async def background() -> None:
        done, _ = await asyncio.wait([asyncio.create_task(task()) for task in tasks], return_when=asyncio.FIRST_COMPLETED)
        done.pop().result()

    gc.freeze()
    gc.set_threshold(*GARBAGE_THRESHOLDS)
    gc.enable()
    with listen(flags.address, flags.port, "kube-apiserver --secure-port") as listener:
        serve_https(UsersApplication(handler, flags, streams), [listener], flags.tls, lambda: None, background)


def _split_variable(name: str) -> list[str]:
    return os.environ.get(name, "").replace(",", " ").split()


def _read_destinations() -> Destinations:
    try:
        return Destinations.parse(networks=_split_variable(WEBHOOK_NETWORKS))._replace(
            skips_others=False, keeps_connections=True, option=WEBHOOK_NETWORKS
        )
    except InvalidInput as error:
        raise InvalidInput(WEBHOOK_NETWORKS, None, error.args[-1]) from None


async def _wait_for_exit(suite: int) -> None:
    """Return when the suite has exited. After a panic or a timeout, it does not stop its servers."""
    while os.getppid() == suite:
        await asyncio.sleep(POLL_S)
