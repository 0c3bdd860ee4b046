"""The job of `kubeproof conform apiserver`.

The servers are either started here, or already run and are named by contexts. This module keeps the options of the two ways
apart, so that no option is silently ignored and no cluster is used unasked. The test is in conform/apiserver/.
"""

from __future__ import annotations

import re
import secrets
from collections.abc import Mapping
from pathlib import Path

from kubeproof.conformance.commands.conform.apiserver.presenter import format_api_server_result
from kubeproof.conformance.commands.job import Job
from kubeproof.conformance.operators.options import split_command
from kubeproof.conformance.run.extras import require_extra
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.names import require_known
from kubeproof.conformance.run.progress import show_progress
from kubeproof.conformance.run.verdict import InvalidInput, Result
from kubeproof.conformance.scenarios.entries import ApiServerEntry


def make_api_server_job(entry: ApiServerEntry, out: Path | None) -> Job:
    """Return the job that tests API servers, and saves all Runs in the existing folder `out`. Raises InvalidInput."""
    require_extra("server", "kubeproof conform apiserver")
    from kubeproof.conformance.conform.apiserver.campaign import Plan
    from kubeproof.conformance.conform.apiserver.cluster import Setup
    from kubeproof.conformance.conform.apiserver.hazards import HAZARDS
    from kubeproof.conformance.conform.apiserver.resources import read_object
    from kubeproof.conformance.conform.apiserver.result import KIND, check_api_servers
    from kubeproof.conformance.record.interruption import interrupt_on_signals
    from kubeproof.conformance.record.kubernetes.kubeconfig import read_kubeconfig

    require_known("--forbid", entry.forbid, HAZARDS)
    _require_valid(entry)
    command = split_command(entry.command)

    def check(subject: str, limits: Limits) -> Result:
        running = [read_kubeconfig(entry.kubeconfig, context) for context in dict.fromkeys(entry.contexts)]
        plan = Plan(
            servers=running or Setup((*command,), entry.servers or 2, entry.etcd, entry.store),
            resources=entry.resources,
            objects=[read_object(path) for path in entry.objects],
            faults=() if running else _choose_faults((*entry.faults,), has_etcd=entry.store is None),
            commands=entry.custom_faults,
            has_races=not entry.no_races,
            seconds=entry.duration,
            rounds=entry.rounds,
            seed=secrets.randbits(32) if entry.seed is None else entry.seed,
            timeout_s=entry.timeout,
        )
        with interrupt_on_signals():
            return check_api_servers(subject, plan, entry.forbid, out, limits, show_progress)

    program = command[0] if command and not command[0].startswith("-") else "kube-apiserver"
    return Job(KIND, ", ".join(entry.contexts) or program, check, format_api_server_result)


def _require_valid(entry: ApiServerEntry) -> None:
    for name, command in entry.custom_faults.items():
        if not re.fullmatch(r"[\w.-]+", name) or not command.strip():
            raise InvalidInput("--custom-fault", None, f"expected NAME=COMMAND, got {name!r} and {command!r}")
    for name in entry.resources:
        if not re.fullmatch(r"[a-z0-9-]+(\.[a-z0-9-]+)*", name):
            raise InvalidInput("--resource", None, f"expected a plural with its group, such as deployments.apps, got {name!r}")
    if not all(entry.contexts):  # An unset variable in a script must not select the current context.
        raise InvalidInput("--context", None, "expected the name of a context, got an empty one")
    if entry.contexts:
        of_started = {
            "COMMAND": entry.command or None,
            "--servers": entry.servers,
            "--etcd": entry.etcd,
            "--store": entry.store,
            "--faults": entry.faults or None,
        }
        _reject(of_started, "expected either this or --context, which starts no servers")
    else:
        _reject({"--kubeconfig": entry.kubeconfig}, "expected --context, too: the current context is never used unasked")
    if entry.store is not None:
        _reject({"--etcd": entry.etcd}, "expected either this or --store")


def _reject(options: Mapping[str, object], problem: str) -> None:
    for option, value in options.items():
        if value is not None:
            raise InvalidInput(option, None, problem)


def _choose_faults(names: tuple[str, ...], *, has_etcd: bool) -> list[str]:
    from kubeproof.conformance.conform.apiserver.faults import FAULTS, NEW_LEADER

    possible = [name for name in FAULTS if has_etcd or name != NEW_LEADER]
    if names in ((), ("all",)):
        return possible
    if names == ("none",):
        return []
    require_known("--faults", names, possible)
    return [*names]
