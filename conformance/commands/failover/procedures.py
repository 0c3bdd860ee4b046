"""Lays out the steps of procedures with the members of etcd after each, as text and for the page's drawing."""

from collections.abc import Hashable, Iterator, Sequence

from kubeproof.conformance.commands.failover.outages import state_condition
from kubeproof.conformance.report.diagnosis import Note, Problem, make_table
from kubeproof.conformance.report.headings import Heading
from kubeproof.conformance.report.problems import make_fixes
from kubeproof.conformance.run.results.details.failover import (
    ASSUMED,
    STEPS_ACCEPTED,
    FailoverDetails,
    ProcedureLayout,
    StepLayout,
)


def list_problems(rows: Sequence[FailoverDetails]) -> Iterator[Problem]:
    """Yield the refused and the risky steps of each procedure, unless they fail a check and so have a problem already."""
    pairs = [row for row in rows if row.procedure and row.procedure.beside]
    told = {remedy.what for row in rows for excess in row.excesses for remedy in excess.remedies}
    risky: dict[Hashable, dict[str, ProcedureLayout]] = {}
    for row in rows:
        procedure = row.procedure
        if procedure is None or procedure.beside:
            continue
        places = (procedure.place,) if procedure.place else ()
        origin = [state_origin(procedure)] if procedure.origin else []
        refusals = [f"`{step.step}` fails: {step.refusal}" for step in procedure.steps if step.refusal]
        if refusals and not any(excess.property == STEPS_ACCEPTED for excess in row.excesses):
            yield Problem(Heading.WARNING, f"a step fails if {row.clause}", places=places, why=(*refusals, *origin))
        if procedure.risk and not any(_fails_by_risk(pair, procedure) for pair in pairs):
            risky.setdefault((procedure.name, procedure.place), {})[row.clause] = procedure
    for by_clause in risky.values():
        problem = _describe_risk(by_clause, told, has_pairs=bool(pairs))
        told.update(fix.what for fix in problem.fixes)
        yield problem


def _describe_risk(by_clause: dict[str, ProcedureLayout], told: set[str], *, has_pairs: bool) -> Problem:
    """Return one hazard for a procedure, on whichever machines it runs. Its fix is omitted if that has been `told`."""
    first, *further = by_clause
    main = by_clause[first]
    remarks = [f"the same happens {state_condition(further)}"] if further else []
    if main.origin:
        remarks.append(state_origin(main))
    if not has_pairs:
        remarks.append("this needs a second failure, so it fails the check only with --pairs")
    others = [
        "; ".join(filter(None, (f"if {clause}: {by_clause[clause].risk}", by_clause[clause].proposal))) for clause in further
    ]
    # Only Cluster API fixes the order of its steps. The files of other installers have nothing that causes this risk.
    has_usual_order = bool(main.origin) and not main.name.startswith("cluster-api")
    occasion = f"while {first}" if main.is_requested else f"during maintenance, for example while {first}"
    return Problem(
        Heading.HAZARD,
        f"a failure can stop the control plane {occasion}",
        places=(main.place,) if main.place else (),
        why=(main.risk, *remarks),
        fixes=() if main.proposal in told else make_fixes(main.proposal),
        notes=(Note("risks", tuple(others)),) if others else (),
        is_common=has_usual_order and not main.is_requested,
    )


def list_notes(rows: Sequence[FailoverDetails]) -> Iterator[Note]:
    """Yield the steps of the user's procedures, and of those that change the members or have a problem."""
    for row in rows:
        procedure = row.procedure
        if procedure is None or procedure.beside:
            continue
        steps = procedure.steps
        if not procedure.origin or procedure.risk or any(step.refusal or step.voters != steps[0].voters for step in steps):
            title = f"{row.failure}, with the steps of {name_procedure(procedure)}" if procedure.origin else row.failure
            yield Note("steps", table=make_table(_tabulate_steps(steps), title))


def _fails_by_risk(pair: FailoverDetails, single: ProcedureLayout) -> bool:
    if not (pair.procedure and pair.procedure.risk and pair.excesses) or pair.accepted is not None:
        return False
    return [step.step for step in single.steps] == [step.step for step in pair.procedure.steps]


def state_origin(procedure: ProcedureLayout) -> str:
    """Return why the steps of an installer are checked."""
    if procedure.origin == ASSUMED:
        return f"your files name no procedure, so this assumes the steps of {procedure.name}; the key `replacement` changes that"
    return f"the steps are those of {name_procedure(procedure)}"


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
