"""The driver that the simulations of Raft, etcd and a whole cluster share, for `kubeproof simulate`.

A simulation is deterministic: its plan, which is the seed and the options, fixes every byte of its trace. So no trace has to be
written while all is well. After a violation, the same plan is run again to write one. The plan is stored in the trace's header,
from which `kubeproof replay` reads it.
"""

import time
from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import nullcontext
from typing import Any, NamedTuple

import msgspec

from kubeproof.conformance.run.disk.files import write_atomically
from kubeproof.conformance.run.disk.outputs import make_evidence_folder
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.decision import Account, decide
from kubeproof.conformance.run.results.details.evidence import RejectionDetails
from kubeproof.conformance.run.results.details.simulation import SimulationDetails
from kubeproof.conformance.run.results.gaps import Gap
from kubeproof.conformance.run.results.result import InvalidInput, Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.run import LineSink
from kubeproof.conformance.run.settings.failures import SIMULATION, explain_unknown_failure, find_id

ALL_FAULTS = "all"


class Outcome(NamedTuple):
    """What one run of a simulation has found, before it is known where its trace is stored."""

    verdict: Verdict
    property: str | None
    message: str
    details: SimulationDetails
    gaps: tuple[Gap, ...]
    evidence: Callable[[str | None], RejectionDetails] | None
    """Further details of a violation in a Run with this path."""


def conclude(
    account: Account,
    details: SimulationDetails,
    remark: str = "",
    evidence: Callable[[str | None], RejectionDetails] | None = None,
) -> Outcome:
    """Return the outcome of a run with this account. The `remark` is its message if it holds."""
    decision = decide(account)
    result = decision.make_result("", "simulation", details)
    details = result.get_details(SimulationDetails)
    if decision.violations and decision.violations[0].sentence:
        details |= SimulationDetails(sentence=decision.violations[0].sentence)
    return Outcome(result.verdict, result.property, result.message or remark, details, result.gaps, evidence)


def run_simulation(
    system: str,
    given: SimulationDetails,
    run_into: Callable[[Limits, LineSink | None], Outcome],
    out: str | None = None,
    limits: Limits | None = None,
) -> Result:
    """Simulate a system with the given parameters, among them `seed`, which become details of the result.

    The Run is written to `out`. Without it, that of a violation is written to a temporary folder, by running the same again.
    """
    begun = time.perf_counter()
    with nullcontext() if out is None else write_atomically(out) as file:
        outcome = run_into(limits or Limits(), file)
    if outcome.verdict is Verdict.VIOLATED and out is None:
        out = str(make_evidence_folder() / f"{system}-seed-{given.seed}.ndjson")
        with write_atomically(out) as file:
            run_into(Limits(), file)
    details = SimulationDetails(run=out) | outcome.details | given
    if outcome.evidence:
        details |= outcome.evidence(out)
    seconds = time.perf_counter() - begun
    subject = f"{system} seed {given.seed}"
    return Result(subject, "simulation", outcome.verdict, outcome.property, outcome.message, seconds, details, outcome.gaps)


def read_plan[Plan: NamedTuple](kind: type[Plan], options: Mapping[str, Any]) -> Plan:
    """Return the plan in the header of a Run, with its types validated. Raises InvalidInput."""
    try:
        return msgspec.convert([options.get(name, default) for name, default in kind._field_defaults.items()], kind)
    except msgspec.ValidationError as error:
        raise InvalidInput("options", None, str(error)) from None


def require_between(where: str, value: int, least: int, most: int) -> None:
    """Raise InvalidInput for a number outside these bounds."""
    if not least <= value <= most:
        raise InvalidInput(where, None, f"expected {least} to {most}, got {value}")


def choose_faults(given: Collection[str], ids: Sequence[str], only_by_name: Collection[str]) -> tuple[str, ...]:
    """Return those of a system's faults that the user has named, or means by `all`, in its order. Raises InvalidInput."""
    chosen = {find_id(SIMULATION, name) for name in given}
    if unknown := sorted(chosen - {*ids, ALL_FAULTS}):
        raise InvalidInput("--faults", None, explain_unknown_failure(SIMULATION, unknown[0], ids))
    return tuple(id_ for id_ in ids if id_ in chosen or (ALL_FAULTS in chosen and id_ not in only_by_name))
