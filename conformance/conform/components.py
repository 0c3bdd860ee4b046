"""How `kubeproof conform` finds and starts kube-controller-manager or kube-scheduler, and which plans ship for each.

The user gives at most a command, and `add_flags` adapts it to the harness. It confines the component to the test's cluster,
enables only the controllers that the plan is about, lifts the rate limit, and adjusts timers so that tests are fast and do not
depend on the machine's load.
"""

import re
import shutil
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

from kubeproof.conformance.operators.harness.control_plane.replacement import (
    AUTOSCALER,
    BINDER,
    NODE_RANGES,
    TAINT_EVICTION,
    read_flags,
)
from kubeproof.conformance.operators.harness.record import Record
from kubeproof.conformance.operators.plan import read_plan
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.impl.control_plane import names
from kubeproof.impl.node.machine import POD_ADDRESSES
from kubeproof.impl.release import Older

PLANS = Path(__file__).with_name("plans")
GENERATED = PLANS / "generated"
"""The folder of the shipped plans that were generated. benchmarks/plan_choice writes them, and chosen.tsv."""
HOW_TO_GET = "install kubernetes-server from conda-forge, or download it from https://kubernetes.io/releases/download/"
CONFINING = {"--kubeconfig": "{kubeconfig}", "--secure-port": "0"}
"""The flags that keep a component in the cluster of its test, and its listener off. They come last, so they always count."""
REJECTED = {"--master": "each test has an API server of its own", "--controllers": "`replaces` in the plan chooses them"}
LEASE_DURATION = "--leader-elect-lease-duration"
DEFAULTS = {
    "--kube-api-qps": "1000",
    "--kube-api-burst": "1000",
    # A busy machine must not cost the leader its Lease. The harness lets it expire.
    LEASE_DURATION: "1200s",
    "--leader-elect-renew-deadline": "1000s",
    "--leader-elect-retry-period": "300s",
}
USUAL_ELECTION = ("--leader-elect-lease-duration=15s", "--leader-elect-renew-deadline=10s", "--leader-elect-retry-period=2s")
"""The components' own defaults. A test that waits for the Lease to expire restores them."""
SHORT_TIMERS = {
    "node-lifecycle-controller": {
        "--node-monitor-grace-period": "3s",
        "--node-monitor-period": "500ms",
        "--node-eviction-rate": "10",  # by default a taint waits for 10 s after all nodes have seemed unreachable
    },
    AUTOSCALER: {"--horizontal-pod-autoscaler-sync-period": "2s"},
    BINDER: {"--pvclaimbinder-sync-period": "2s"},
}
"""Further defaults, which shorten the timers of some controllers. A script counts on the usual ones."""
PREREQUISITES = {
    NODE_RANGES: {"--allocate-node-cidrs": "true", "--cluster-cidr": POD_ADDRESSES},
    "serviceaccount-token-controller": {"--service-account-private-key-file": "{certificates}/tls.key"},
}
"""The defaults without which a controller would not start."""
BATCHING = {"endpointslice-controller": 1.1, "job-controller": 1.1, names.SCHEDULER: 1.1}
"""The controllers of Jobs and slices act a second after some changes, and the scheduler a second after a failure."""
VERSION = re.compile(r'(?:Starting.*version"?[=:]"|(?:\] |"msg":")Version: )(v[\w.+-]+)')
"""How both components log their version, as text or as JSON. The second form is that of older controller managers."""


def find_shipped() -> dict[str, Path]:
    """Return the files of the plans for clusters and for single components, by their names."""
    return {path.stem: path for path in sorted(PLANS.glob("*/*.yaml"))}


def list_chosen() -> list[str]:
    """Return the names of the shipped plans that together cover most of the reference and of the rules.

    The costliest come first, so that no long plan runs alone at the end.
    """
    _header, *rows = (PLANS / "chosen.tsv").read_text(encoding="utf-8").splitlines()
    costs = {name: int(cost) for name, cost, _goals in (row.split("\t") for row in rows)}
    return sorted(costs, key=lambda name: -costs[name])


class Component(NamedTuple):
    """A component by its name on the command line, and the name of its executable."""

    name: str
    executable: str

    def find_plans(self) -> dict[str, Path]:
        """Return the plans that ship for it, by their names."""
        return {path.stem: path for path in sorted((PLANS / self.name).glob("*.yaml"))}

    def find_further_plans(self) -> dict[str, Path]:
        """Return the chosen generated plans about it, which a survey runs without faults.

        The assertions of the written plans for clusters count on real time, and the clock of a component's cluster jumps.
        """
        paths = sorted(GENERATED.glob("*.yaml"))
        return {path.stem: path for path in paths if all(map(self.can_replace, read_plan(str(path)).replaces))}

    def require_command(self, command: Sequence[str], *, has_own_flags: bool = False) -> list[str]:
        """Return the user's command, or else the executable on the PATH. Raises InvalidInput."""
        words = [*command]
        if not words or words[0].startswith("-"):
            words.insert(0, self.executable)
        if words[0] == self.executable and not shutil.which(self.executable):
            raise InvalidInput(self.executable, None, f"not on the PATH: {HOW_TO_GET}, or name a command after --")
        if not shutil.which(words[0]):
            expected = f"expected an executable that starts the {self.name.replace('-', ' ')}"
            raise InvalidInput(words[0], None, f"{expected}, but found no program of this name")
        for flag in sorted(read_flags(words).keys() & REJECTED.keys()):
            if has_own_flags and flag == "--controllers":
                continue
            raise InvalidInput(flag, None, f"expected a command without this flag: {REJECTED[flag]}")
        return words

    def can_replace(self, name: str) -> bool:
        """Whether it has this entry of a plan's `replaces`."""
        return (name == names.SCHEDULER) == (self.executable == names.SCHEDULER)


COMPONENTS = {
    "controller-manager": Component("controller-manager", names.CONTROLLER_MANAGER),
    "scheduler": Component("scheduler", names.SCHEDULER),
}


def add_flags(command: Sequence[str], replaces: Sequence[str], minor: int | None = None, *, is_script: bool = False) -> list[str]:
    """Return the command with the flags for a plan. Those that the user has given keep their values."""
    controllers = _list_controllers(replaces)
    flags = dict(DEFAULTS)
    for controller in controllers:
        flags |= PREREQUISITES.get(controller, {})
        if not is_script:
            flags |= SHORT_TIMERS.get(controller, {})
    if Older.ONE_NODE_CONTROLLER.applies(minor):
        controllers = [controller for controller in controllers if controller != TAINT_EVICTION]
    if Older.SHORT_CONTROLLER_NAMES.applies(minor):
        controllers = [*map(names.get_alias, controllers)]
    if controllers:
        flags["--controllers"] = ",".join(controllers)
    given = read_flags(command)
    flags = {flag: value for flag, value in flags.items() if flag not in given} | CONFINING
    return [*command, *(f"{flag}={value}" for flag, value in flags.items())]


def choose_flags_for_cuts(command: Sequence[str]) -> tuple[str, ...]:
    """Return the flags that give a component a short Lease, unless the user's command times its election."""
    return () if read_flags(command).keys() & read_flags(USUAL_ELECTION).keys() else USUAL_ELECTION


def overrides_lease(command: Sequence[str]) -> bool:
    """Whether `add_flags` replaces the duration of the component's Lease."""
    return LEASE_DURATION not in read_flags(command)


def get_batching_s(replaces: Sequence[str]) -> float:
    """Return the longest time for which the component delays its reaction to an event."""
    return max((BATCHING.get(name, 0.0) for name in (*replaces, *_list_controllers(replaces))), default=0.0)


def find_version(record: Record) -> str | None:
    """Return the version that the component has logged in a test: after an upgrade, the newer one."""
    lines = [entry.text for entry in reversed(record.timeline) if entry.kind == "log"]
    return next((found[1] for found in map(VERSION.search, lines) if found), None)


def _list_controllers(replaces: Sequence[str]) -> list[str]:
    return [*dict.fromkeys(controller for name in replaces for controller in names.find_flag_names(name))]
