"""Adapts the harness to a tested command that replaces built-in controllers or the scheduler, as in `kubeproof conform`.

The reference's own version of such a component must then stay off, and the rules of Kubernetes must treat the command's writes
as that component's. `Replacement` expands a plan's `replaces` into controller names, maps user agents to them, and reads the
settings that the rules need, such as the node grace period, from the command's flags. For an ordinary operator it is empty.
"""

import json
import re
from collections.abc import Sequence
from contextlib import suppress
from itertools import pairwise
from typing import Any

from kubeproof.conformance.operators.harness.control_plane.scripts import load_script
from kubeproof.conformance.operators.harness.inputs import Operator
from kubeproof.impl.apiserver.cel.times import SECOND, parse_duration
from kubeproof.impl.apiserver.cel.values import EvaluationError
from kubeproof.impl.control_plane.names import ALL_ACCOUNTS, CONTROLLER_MANAGER, SCHEDULER, find_flag_names
from kubeproof.impl.controllers import DEFAULT, Options
from kubeproof.impl.node.machine import POD_ADDRESSES

NODE_LIFECYCLE = "node-lifecycle-controller"
TAINT_EVICTION = "taint-eviction-controller"
NODE_RANGES = "node-ipam-controller"
CRON_JOBS = "cronjob-controller"
AUTOSCALER = "horizontal-pod-autoscaler-controller"
BINDER = "persistentvolume-binder-controller"
ATTACHER = "persistentvolume-attach-detach-controller"
ATTACHER_PERIOD_S = 60.0  # DesiredStateOfWorldPopulatorLoopSleepPeriod, which has no flag
DURATIONS = (
    "--node-monitor-grace-period",
    "--node-monitor-period",
    "--node-startup-grace-period",
    "--pvclaimbinder-sync-period",
    "--horizontal-pod-autoscaler-sync-period",
)
RATE = "--node-eviction-rate"
RANGES = {"--cluster-cidr": POD_ADDRESSES, "--node-cidr-mask-size": "24", "--node-cidr-mask-size-ipv4": "24"}


class Replacement:
    """The built-in components that the tested command replaces.

    `names` are those of the replaced components, and of all their controllers as `--controllers` has them.
    """

    def __init__(self, operator: Operator) -> None:
        controllers = {flag_name for name in operator.replaces for flag_name in find_flag_names(name)}
        self.names = frozenset({*operator.replaces, *controllers})
        self.actors = frozenset({ALL_ACCOUNTS[name] for name in controllers} | ({SCHEDULER} & self.names))
        """The same components, by the actor names that rules use."""
        self.script = load_script(operator.script)._replace(release=operator.release) if operator.script else None
        self.scheduler_names = list_profiles(operator.configuration)
        self.node_grace_s = DEFAULT.node_monitor_grace_period
        """The time without a heartbeat after which a node is unreachable."""
        self.startup_grace_s = DEFAULT.node_startup_grace_period
        options = read_options(operator.command)
        if NODE_LIFECYCLE in self.names:
            self.node_grace_s = options.node_monitor_grace_period
            self.startup_grace_s = options.node_startup_grace_period
        flags = read_flags(operator.command)
        self.has_own_ranges = any(flags.get(flag, usual) != usual for flag, usual in RANGES.items())
        """Whether the command divides other addresses among the nodes than the rules expect."""
        self.periods_s = {
            ATTACHER: ATTACHER_PERIOD_S,
            AUTOSCALER: options.horizontal_pod_autoscaler_sync_period,
            BINDER: options.pvclaimbinder_sync_period,
        }
        """For so long do these controllers leave some work to their next periodic pass."""

    def name_actor(self, user_agent: str) -> str:
        """Return the controller or the scheduler that has sent a request.

        client-go starts a user agent with the name of the executable, which is any in a fork, and kube-controller-manager
        appends the service account of the controller (rest.AddUserAgent).
        """
        account = re.split("[/:]", user_agent)[-1]
        if account in self.actors:
            return account
        if SCHEDULER in self.actors:
            return SCHEDULER
        return min(self.actors) if len(self.actors) == 1 else CONTROLLER_MANAGER


def list_profiles(configuration: str) -> tuple[str, ...]:
    """Return the names of the profiles in a scheduler's configuration, which is JSON or empty."""
    profiles = json.loads(configuration or "{}").get("profiles") or [{}]
    return tuple(str(profile.get("schedulerName", "default-scheduler")) for profile in profiles)


def find_timer_flags(command: Sequence[str]) -> dict[str, str]:
    """Return the flags that time the controllers, each with its last value."""
    return {flag: value for flag, value in read_flags(command).items() if flag in (*DURATIONS, RATE)}


def read_flags(command: Sequence[str]) -> dict[str, str]:
    """Return each flag of a command with its last value, or else with the word that follows it.

    The components read an underscore in a flag as a hyphen (component-base, WordSepNormalizeFunc).
    """
    flags = {}
    for word, following in pairwise((*command, "")):
        flag, _, value = word.partition("=")
        if flag.startswith("--"):
            flags[flag.replace("_", "-")] = value or following
    return flags


def read_options(command: Sequence[str]) -> Options:
    """Return the options of controllers that these flags set. The component itself rejects a value that is invalid."""
    given: dict[str, Any] = {}
    for flag, value in find_timer_flags(command).items():
        with suppress(EvaluationError, ValueError):
            number = float(value) if flag == RATE else parse_duration(value).nanos / SECOND
            given[flag.removeprefix("--").replace("-", "_")] = number
    return DEFAULT._replace(**given)
