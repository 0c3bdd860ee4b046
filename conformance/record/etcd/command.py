"""The entry point of `kubeproof record etcd`: validates the options, picks a recorder and summarizes its result.

The command records one of three things: the trace of concurrent clients under faults (a Run file), the responses to one
sequential client (`--format etcd-answers`), or the reproduction of a known bug (`--scenario`). Failures of etcd, the connection
or the output file all become CannotBeRecorded, which the command line prints as one line.
"""

import os
import tempfile
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import BinaryIO, NamedTuple
from warnings import warn

from kubeproof.conformance.record.etcd.aiming import NO_CONSENT, Consent
from kubeproof.conformance.record.etcd.answers import record_answers
from kubeproof.conformance.record.etcd.custom_faults import Fault
from kubeproof.conformance.record.etcd.endpoint import NotReachable, Security
from kubeproof.conformance.record.etcd.fault_sentences import describe_aims, describe_alias, describe_snapshots
from kubeproof.conformance.record.etcd.faults import FAULTS
from kubeproof.conformance.record.etcd.record import Failure, Plan, record_run
from kubeproof.conformance.record.etcd.scenarios import SCENARIOS
from kubeproof.conformance.record.etcd.server import NOT_INSTALLED, EtcdFailed, find, read_etcd_version
from kubeproof.conformance.record.etcd.shared import record_endpoint
from kubeproof.conformance.record.output import CannotBeWritten, open_output
from kubeproof.conformance.run.process.interruption import interrupt_on_signals
from kubeproof.conformance.run.settings.names import join_names
from kubeproof.conformance.run.text.credentials import conceal_output
from kubeproof.conformance.run.text.english import format_count

FAULT_NOUNS = {"crash": "kill", "stop": "shutdown", "pause": "pause", "move_leader": "leadership transfer"}
"""What the summary calls the actions of a Run that disturb a member."""


class CannotBeRecorded(Exception):
    """The recording has failed. The message is one line for the user."""


class RecordingSummary(NamedTuple):
    """The summary that the command prints. `as_expected` is false if a scenario did not reproduce its bug, or a member
    has exited by itself.
    """

    text: str
    as_expected: bool = True
    is_complete: bool = True
    """It is false if a fault has changed nothing, or the store has not recovered."""


def record(binary: str | None, plan: Plan, format_: str, scenario: str | None, out: str) -> RecordingSummary:
    """Start a local etcd and record it to the file `out`. Raises CannotBeRecorded."""
    etcd = find(binary)
    if etcd is None:
        raise CannotBeRecorded(f"{binary}: no such executable" if binary else NOT_INSTALLED)
    try:
        with interrupt_on_signals(), open_output(out) as file:
            return _record(etcd, plan, format_, scenario, file, out)
    except (EtcdFailed, CannotBeWritten) as problem:
        raise CannotBeRecorded(str(problem)) from problem


def record_running(
    url: str,
    plan: Plan,
    out: str,
    security: Security | None = None,
    tell: Callable[[str], object] = warn,
    faults: Sequence[Fault] = (),
    consent: Consent = NO_CONSENT,
) -> RecordingSummary:
    """Write a Run of a store that is already running, and `tell` the user if keys may remain. Raises CannotBeRecorded."""
    try:
        with interrupt_on_signals(), open_output(out) as file:
            recorded = record_endpoint(url, plan, file, security or Security(), tell, faults, consent)
    except (NotReachable, CannotBeWritten) as problem:
        raise CannotBeRecorded(str(problem)) from problem
    counts, injected, moments, recovery, aliases = recorded
    lines = [_summarize(url, counts), *(fault.describe() for fault in injected)]
    if len(url.split(",")) - len(aliases) > 1:
        lines += describe_snapshots([(fault.name, fault.snapshots) for fault in injected if fault.effects])
    lines += describe_aims(moments)
    lines += dict.fromkeys(describe_alias(alias.url, first.url) for alias, first in aliases.items())
    if unrecovered := recovery.explain():
        lines.append(f"at the end, {unrecovered}")
    if omitted := faults[len(injected) :]:
        lines.append(f"these faults were therefore not injected: {join_names(fault.name for fault in omitted)}")
    return RecordingSummary("\n".join(lines), is_complete=not unrecovered and all(fault.effects for fault in injected))


def _summarize(server: str, counts: Mapping[str, int]) -> str:
    text = f"recorded {format_count(counts.get('invoke', 0), 'request')} to {server}"
    if unknown := counts.get("unknown"):
        text += f" ({unknown:,} with an unknown outcome)"
    if responses := counts.get("watch_response"):
        text += f" and {format_count(responses, 'watch response')}"
    if faults := [format_count(counts[action], noun) for action, noun in FAULT_NOUNS.items() if counts.get(action)]:
        text += f"; its members had {', '.join(faults)}"
    return text


def _record(etcd: str, plan: Plan, format_: str, scenario: str | None, file: BinaryIO, out: str) -> RecordingSummary:
    if scenario is not None:
        if plan != Plan() or format_ != "run":
            raise CannotBeRecorded(
                "--scenario sends its own requests, so omit --members, --clients, --operations, --seed, --faults and --format"
            )
        return _record_scenario(etcd, scenario, file)
    if unknown := set(plan.faults) - set(FAULTS):
        raise CannotBeRecorded(f"--faults: expected some of {', '.join(FAULTS)}, got {', '.join(sorted(unknown))}")
    if format_ == "etcd-answers":
        if plan.members > 1 or plan.clients > 1 or plan.faults:
            raise CannotBeRecorded("--format etcd-answers expects one client, one member and no faults")
        version = record_answers(etcd, plan.operations, plan.seed, file)
        return RecordingSummary(_summarize(f"etcd {version}", {"invoke": plan.operations}))
    run = record_run(etcd, plan, file)
    lines = [_summarize(f"etcd {run.version}", run.counts), *run.moments]
    for failure in run.failures:
        verdict = f"VIOLATED  {failure.message} [members_run]"
        lines += verdict if failure.is_violation else f"the recording has ended early: {failure.message}", _keep_log(failure, out)
    is_violated = any(failure.is_violation for failure in run.failures)
    return RecordingSummary("\n".join(lines), not is_violated, is_complete=is_violated or not (run.failures or run.lacks_fault))


def _keep_log(failure: Failure, out: str) -> str:
    """Write a member's log to a new file beside the recording, or else among the temporary files. Say where it is."""
    problem = ""
    beside = [os.path.dirname(os.path.realpath(out))] if out != "-" and os.path.isfile(out) else []
    for folder in (*beside, None):
        try:
            descriptor, path = tempfile.mkstemp(".log", f"etcd-{failure.member}-", folder)
            os.close(descriptor)
            Path(path).write_text(conceal_output(failure.log.decode(errors="replace")), "utf-8")
        except OSError as error:
            problem = error.strerror or str(error)
        else:
            return f"the log of {failure.member} is kept in {path}"
    return f"the log of {failure.member} cannot be kept: {problem}"


def _record_scenario(etcd: str, name: str, file: BinaryIO) -> RecordingSummary:
    scenario = SCENARIOS.get(name)
    if scenario is None:
        raise CannotBeRecorded(f"--scenario: expected one of {', '.join(SCENARIOS)}, got {name}")
    is_reproduced = scenario.record(name, etcd, file)
    server = f"etcd {read_etcd_version(etcd)}"
    if is_reproduced:
        return RecordingSummary(f"the known bug {name} is reproduced on {server}: {scenario.about}")
    return RecordingSummary(f"the known bug {name} is not reproduced on {server}; with that bug, {scenario.about}", False)
