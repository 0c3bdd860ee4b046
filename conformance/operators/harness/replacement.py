"""What follows if the tested command replaces built-in controllers or the scheduler."""

from __future__ import annotations

import re
from collections.abc import Sequence
from contextlib import suppress
from itertools import pairwise

from kubeproof.conformance.operators.harness.inputs import Operator
from kubeproof.impl.apiserver.cel.times import SECOND, parse_duration
from kubeproof.impl.apiserver.cel.values import EvaluationError
from kubeproof.impl.control_plane.names import ACCOUNTS, CONTROLLER_MANAGER, SCHEDULER, find_flag_names
from kubeproof.impl.controllers import DEFAULT

NODE_LIFECYCLE, TAINT_EVICTION, CRON_JOBS = "node-lifecycle-controller", "taint-eviction-controller", "cronjob-controller"
GRACE_FLAG = re.compile(r"--node[-_]monitor[-_]grace[-_]period(=(.*))?")


class Replacement:
    """`names` are those of the replaced components, and of all their controllers as `--controllers` has them."""

    def __init__(self, operator: Operator) -> None:
        controllers = {flag_name for name in operator.replaces for flag_name in find_flag_names(name)}
        self.names = frozenset({*operator.replaces, *controllers})
        self.actors = frozenset({ACCOUNTS[name] for name in controllers} | ({SCHEDULER} & self.names))
        """The same as rules know them."""
        self.node_grace_s = DEFAULT.node_monitor_grace_period
        """The time without a heartbeat after which a node is unreachable."""
        if NODE_LIFECYCLE in self.names:
            self.node_grace_s = _read_grace_s(operator.command) or self.node_grace_s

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


def _read_grace_s(command: Sequence[str]) -> float | None:
    """Return the value of the last such flag. The component itself rejects one that is invalid."""
    grace_s = None
    for word, following in pairwise((*command, "")):
        if flag := GRACE_FLAG.fullmatch(word):
            with suppress(EvaluationError):
                grace_s = parse_duration(flag[2] or following).nanos / SECOND
    return grace_s
