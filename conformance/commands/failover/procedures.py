"""Lays out the steps of procedures with the members of etcd after each, as text and for the page's drawing."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from msgspec import structs

from kubeproof.conformance.report.lines import abridge
from kubeproof.conformance.report.tables import tabulate
from kubeproof.conformance.run.details.failover import STEPS_ACCEPTED, FailoverDetails, ProcedureLayout, StepLayout


def format_procedures(rows: Sequence[FailoverDetails], *, with_steps: bool) -> Iterator[str]:
    """Yield the name of each procedure that changes the members, its refused and its risky steps, and a better order."""
    has_pairs = any(row.procedure and row.procedure.beside for row in rows)
    for row in rows:
        procedure = row.procedure
        if procedure is None or procedure.beside:
            continue
        lines = []
        if not any(excess.property == STEPS_ACCEPTED for excess in row.excesses):
            lines += [f"  `{step.step}` fails: {step.refusal}" for step in procedure.steps if step.refusal]
        if procedure.risk:
            lines.append(
                f"  risk: {procedure.risk}{'' if has_pairs else ' (the verdict covers such a second failure only with --pairs)'}"
            )
        if procedure.proposal:
            lines.append(f"  safer: {procedure.proposal}")
        if procedure.origin and not lines and all(step.voters == procedure.steps[0].voters for step in procedure.steps):
            continue
        heading = f"{row.failure}, with the steps of {name_procedure(procedure)}" if procedure.origin else row.failure
        table = tabulate(_tabulate_steps(procedure.steps), heads=1) if with_steps else []
        brief = [f"{heading}:", *lines] if lines else []
        if procedure.origin and not lines:
            brief = [f"`{row.failure}` follows the steps of {name_procedure(procedure)}"]
        yield from abridge([f"{heading}:", *table, *lines] if table else brief, brief)
    if any(STEPS_ACCEPTED in (row.properties or {}) for row in rows):
        yield "not checked: the tool that performs the maintenance, whose own health checks, timeouts or bugs can stop it"


def omit_repeated_risks(rows: Sequence[FailoverDetails]) -> Iterator[FailoverDetails]:
    """Yield the rows, but a pair of failures without its risk if the risk of its procedure alone includes it."""
    singles = [row.procedure for row in rows if row.procedure and row.procedure.risk and not row.procedure.beside]
    for row in rows:
        pair = row.procedure
        if pair and pair.beside and any(_includes_risks(single, pair) for single in singles):
            yield structs.replace(row, procedure=structs.replace(pair, risk=""))
        else:
            yield row


def _includes_risks(single: ProcedureLayout, pair: ProcedureLayout) -> bool:
    if [step.step for step in single.steps] != [step.step for step in pair.steps]:
        return False
    return all({*own.permanent} >= {*other.permanent} for own, other in zip(single.steps, pair.steps, strict=True))


def name_procedure(procedure: ProcedureLayout) -> str:
    """Return its name, and what has selected it."""
    return f"{procedure.name} ({procedure.origin})" if procedure.origin else procedure.name


def list_machines(steps: Sequence[StepLayout]) -> list[str]:
    """Return the machines that have a member at some time."""
    return [*dict.fromkeys(host for step in steps for host in (*step.voters, *step.learners))]


def name_role(step: StepLayout, host: str) -> str:
    """Return `voter`, `learner` or an empty text."""
    if host in step.voters:
        return "voter"
    return "learner" if host in step.learners else ""


def format_majority(step: StepLayout) -> str:
    """Return how many voters work, and how many have to."""
    working = sum(voter not in step.down for voter in step.voters)
    return f"{working} of {len(step.voters)}, quorum is {len(step.voters) // 2 + 1}"


def _tabulate_steps(steps: Sequence[StepLayout]) -> list[list[str]]:
    table = [["step", "voters of etcd that are up", "failures that would then stop API writes permanently"]]
    for number, step in enumerate(steps):
        sentence = f"{number}. {step.step}{' (fails)' if step.refusal else ''}, at {step.at:g} s" if number else step.step
        table.append([sentence, format_majority(step), ", ".join(step.permanent) or "none"])
    return table
