"""Says what a check against a design has covered, and what it has left out, in the same words for a log and for a campaign."""

from collections.abc import Iterator

from kubeproof.conformance.designs.checker.checker import DesignChecker
from kubeproof.conformance.designs.checker.tally import Tally
from kubeproof.conformance.run.text.english import format_count, join_with_and


def count_steps(checker: DesignChecker, tally: Tally) -> dict[str, int]:
    """Return how many writes each step of the controller explains."""
    return {matcher.label: tally.taken[matcher.label] for matcher in checker.own_steps}


def state_claim(checker: DesignChecker, tally: Tally) -> str:
    """Return what has passed, or "" if nothing has."""
    if not tally.accepted:
        return ""
    writes = format_count(tally.accepted, "other write" if tally.rejected or tally.undecided else "write")
    steps = join_with_and(f"{count:,} as {label}" for label, count in count_steps(checker, tally).items() if count)
    claim = f"the design {checker.design.name} explains {writes} of the operator: {steps}"
    if tally.external:
        claim += f"; these counts also include {format_count(tally.external, 'write')} with guards that could not be checked"
    if tally.taken.total() > tally.accepted + tally.external:
        claim += "; a write that fits several decisions counts for each"
    return claim


def state_undecided(tally: Tally, cause: str) -> str:
    """Return that some writes could not be checked."""
    text = f"{tally.first_undecided[cause].text}, which could not be checked, since {cause}"
    if more := tally.undecided[cause] - 1:
        return f"{text} (and so could not {format_count(more, 'further write')})"
    return text


def list_lacks(checker: DesignChecker, tally: Tally) -> Iterator[str]:
    """Yield what keeps the comparison as a whole from holding."""
    written = {matcher.step.write.kind for matcher in checker.own_steps}
    for kind in checker.design.kinds.values():
        if kind in written and not kind.resource and not kind.is_external:
            yield f"the writes of {kind.label} could not be checked, since the design gives no `resource` for it"
    if tally.accepted or tally.rejected or tally.undecided:
        return
    if tally.external:
        yield "no write could be checked, since each depends on a resource outside the cluster"
    else:
        sender = f" (sender={checker.design.sender!r})" if checker.design.sender else ""
        yield f"no write of the operator{sender} changes an object of the design {checker.design.name}"


def list_scope(checker: DesignChecker, tally: Tally, runs: str) -> Iterator[str]:
    """Yield what was not compared. `runs` is the subject of a sentence, such as "the tests"."""
    visible = [matcher.label for matcher in checker.own_steps if matcher.step.write.kind.resource]
    if untaken := [label for label in visible if label not in tally.attempted]:
        noun = "decision" if len(untaken) == 1 else "decisions"
        text = f"{runs} never took the {noun} {join_with_and(untaken)}"
        yield f"apart from the writes that could not be checked, {text}" if tally.undecided else text
    if tally.undeclared:
        counts = join_with_and(f"{count:,} of {resource}" for resource, count in tally.undeclared.most_common())
        yield f"not checked: the operator's writes of objects that belong to no kind of the design ({counts})"
    if hidden := [matcher.label for matcher in checker.own_steps if matcher.step.write.kind.is_external]:
        yield f"not checked: {join_with_and(hidden)}, since the API server does not see writes outside the cluster"
    if tally.external:
        yield f"not checked: the guards of {format_count(tally.external, 'write')} that are about resources outside the cluster"
    if absent := [kind.label for kind in checker.mapping.by_kind if f"{kind.label}.uid" not in tally.filled]:
        kinds = " or ".join(absent)
        yield f"no object was recognized as {kinds}; if that is unexpected, check the resource, the selector and the template"
    if empty := [*_list_empty_fields(checker, tally)]:
        yield f"no object had a value for {join_with_and(empty)}; if that is unexpected, check the path"
    if tally.stutters:
        yield f"{format_count(tally.stutters, 'write')} of the operator changed no field that the design has"
    if tally.refused:
        yield f"not checked: {format_count(tally.refused, 'write')} of the operator that the API server has refused"
    if tally.inferred:
        yield f"assumed: the operator is {join_with_and(tally.inferred)}, since only a controller may make some of those writes"


def describe_goals(checker: DesignChecker, tally: Tally) -> Iterator[str]:
    """Yield which goals were evaluated at rest. A result lists the others among its unchecked properties."""
    if checked := [name for name in checker.design.goals if name in tally.checked]:
        noun = "goal" if len(checked) == 1 else "goals"
        yield f"checked after steps of the plan had converged: the {noun} {join_with_and(checked)}"


def describe_assumptions(checker: DesignChecker, tally: Tally, runs: str) -> Iterator[str]:
    """Yield which assumptions of the proof some `runs` have broken or met, and which they cannot show."""
    intact = {each.name: check for each, check in checker.assumptions.items() if each.name not in tally.broken}
    if len(tally.broken) > 1:
        yield f"{runs} broke the assumptions {join_with_and(sorted(tally.broken))}"
    # A rejected write is outside the proof, whichever assumption it breaks.
    if (met := [name for name, check in intact.items() if not check.blind_spot]) and not tally.rejected:
        extent = ", as far as the objects are known" if tally.has_unknown_objects else ""
        yield f"{runs} met these assumptions of the proof{extent}: {join_with_and(met)}"
    if blind := [f"{name} ({check.blind_spot})" for name, check in intact.items() if check.blind_spot]:
        yield f"not checked: the {'assumption' if len(blind) == 1 else 'assumptions'} {join_with_and(blind)}"


def _list_empty_fields(checker: DesignChecker, tally: Tally) -> Iterator[str]:
    for kind, mapping in checker.mapping.by_kind.items():
        if f"{kind.label}.uid" not in tally.filled:
            continue
        for field in mapping.paths:
            name = f"{kind.label}.{field.name}"
            if field.name != "deleting" and name not in tally.filled:
                yield name
