"""Says which programs run the cases, and starts the components with the flags that the corpus counts on."""

import tempfile
from collections.abc import Collection, Iterator
from pathlib import Path
from typing import NamedTuple

from kubeproof.conformance.conform.components import DEFAULTS, add_flags
from kubeproof.conformance.conform.configuration import adapt_configuration, find_configuration
from kubeproof.conformance.conform.corpus.traffic import Server
from kubeproof.conformance.conform.real_replay.control_plane import Process
from kubeproof.conformance.conform.versions import read_minor
from kubeproof.conformance.operators.harness.control_plane.replacement import NODE_LIFECYCLE, TAINT_EVICTION
from kubeproof.conformance.operators.harness.inputs import Operator
from kubeproof.conformance.operators.harness.sandbox.environment import prepare_launch
from kubeproof.conformance.operators.harness.sandbox.pod import Host
from kubeproof.conformance.systems.kubernetes.corpus.families import CLEAN_UP_FLAG, CLEAN_UP_PERIOD_S, FLAGS
from kubeproof.impl.control_plane.names import CONTROLLER_MANAGER, SCHEDULER
from kubeproof.impl.controllers import legacy_tokens
from kubeproof.impl.release import Older, Release

FORCED = ("--leader-elect=false", *(f"{flag}={DEFAULTS[flag]}" for flag in ("--kube-api-qps", "--kube-api-burst")))
"""These override the user's flags. A program that waits for its rate limit looks calm, so its late writes would be blamed."""


class Programs(NamedTuple):
    """The commands of the components. By default, all programs are those of Kubernetes on the PATH.

    With a `reference`, that release of the reference is the API server, and also stands in for a missing controller manager.
    """

    controller_manager: tuple[str, ...] = (CONTROLLER_MANAGER,)
    scheduler: tuple[str, ...] = (SCHEDULER,)
    reference: Release | None = None

    def choose_indexer(self, components: Collection[str]) -> str | None:
        """Return a controller that adds the index of pods which the taint eviction controller needs, if that is among these.

        It has no other effect: the cases of that family have no DaemonSets, and `Traffic` refuses what the other one writes. See
        findings/generated-plans.md.
        """
        if TAINT_EVICTION not in components or not self.controller_manager:
            return None
        if Older.ONE_INDEXER_OF_PODS.applies(read_minor(self.controller_manager)):
            return NODE_LIFECYCLE
        return "daemonset-controller"

    def list_commands(self, components: Collection[str]) -> Iterator[Operator]:
        """Yield how to start each program that has some of these components. Raises InvalidInput."""
        controllers = sorted({*components} - {SCHEDULER})
        if indexer := self.choose_indexer(components):
            controllers.append(indexer)
        flags = [f"--{flag}={value}" for flag, value in FLAGS.items()]
        if legacy_tokens.FLAG_NAME in controllers:  # A release without this controller would reject its flag.
            flags.append(f"--{CLEAN_UP_FLAG}={CLEAN_UP_PERIOD_S}s")
        if controllers and self.controller_manager:
            yield _complete(self.controller_manager, controllers, flags)
        if SCHEDULER in components:
            yield _complete(self.scheduler, [SCHEDULER], [])


def _complete(command: tuple[str, ...], components: list[str], flags: list[str]) -> Operator:
    words = [*add_flags(command, components, read_minor(command), is_script=True), *flags, *FORCED]
    if file := find_configuration(command):
        return Operator((*words, "--config={configuration}"), (), (), configuration=adapt_configuration(file))
    return Operator((*words,), (), ())


def start_program(program: Operator, server: Server) -> Process:
    """Start a component in a home of its own, from which it can find no other cluster. Call it with `defer_signals`."""
    home = Path(tempfile.mkdtemp(dir=server.guard.folder))
    launch = prepare_launch(program, 1, home, Host(), server.url, server.identity, server.token)
    executable, *arguments = launch.command
    return Process(server.guard, executable, {}, arguments, env=launch.environment)
