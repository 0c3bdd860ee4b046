"""Turns the state of a control plane into the problems with which a result opens: its outages, and what is down at the end."""

from collections.abc import Collection, Iterator, Sequence
from datetime import UTC, datetime

from msgspec import structs

from kubeproof.conformance.report.diagnosis import Problem
from kubeproof.conformance.report.headings import Heading
from kubeproof.conformance.report.problems import make_fixes
from kubeproof.conformance.run.results.details.check import Incident, IncidentOutage, StatePeriod
from kubeproof.conformance.run.results.details.evidence import Place
from kubeproof.conformance.systems.kubernetes.logs.incident.state.periods import Status, Subject
from kubeproof.conformance.systems.kubernetes.logs.incident.summary import list_causes, list_losses, mark_start
from kubeproof.conformance.systems.kubernetes.logs.readers.components.errors import Depth, classify_error
from kubeproof.conformance.systems.kubernetes.logs.readers.components.outcomes import ONE_STORE, RECOVERS

OUTAGES_SHOWN = 3
PARTS_SHOWN = 8
_FIXES = {
    Subject.QUORUM: "bring a majority of the members back, or repair the network between them. Restore a backup only if their "
    "data is lost, and stop all members first",
    Subject.API: "repair what keeps the API servers from starting, or from writing to etcd",
    Subject.ELECTION: "repair the candidates, or their access to an API server",
    Subject.WITNESS: "make sure that the API servers and etcd run, and that this process has the right address and credentials",
    Subject.STORES: "run `etcdctl endpoint status` against each member. If two leaders have different cluster ids, take a backup "
    "of both sides, and then stop one",
    Status.CRASHED: "repair what makes the component exit",
    Status.STALLED: "find out what slows the disks of the members down",
    "NOSPACE": "compact and defragment etcd, or raise --quota-backend-bytes, and then run `etcdctl alarm disarm`",
}
_TO_PASS = "add later logs if the cluster has recovered, or accept this state with --accepted FILE --update-accepted"


def describe_state(incident: Incident, unsettled: Collection[str]) -> Iterator[Problem]:
    """Yield the state at the end if it is not healthy, and then the worst outages that have ended.

    `unsettled` are the properties with a gap. That of a state which the user accepts has none.
    """
    for period in incident.states:
        if (period.subject, period.value) == (Subject.STORES, Status.DOUBTFUL):
            why = ["if both sides have a leader, etcd is split; these logs do not show that they have"]
            yield _describe_lasting(period, why, Heading.UNKNOWN if ONE_STORE in unsettled else Heading.WARNING, ONE_STORE)
    if losses := list_losses(incident):
        first, *others = losses
        why = [*_shorten([period.sentence for period in others]), *list_causes(mark_start(first), incident)]
        if any(period.subject == Subject.MEMBER for period in losses):
            why.append("the logs show no loss of the quorum at their end, but fewer members can now fail without one")
        yield Problem(Heading.WARNING, first.sentence, places=_cite(first), why=tuple(why))
    for outage in incident.outages[:OUTAGES_SHOWN]:
        why = _explain_outage(outage, incident)
        if outage.is_open:
            yield _describe_lasting(outage, why, Heading.OUTAGE if RECOVERS in unsettled else Heading.WARNING, RECOVERS)
        else:
            yield Problem(Heading.WARNING, outage.sentence, places=_cite(outage), why=tuple(why))


def add_cause(problem: Problem, incident: Incident) -> Problem:
    """Return an outage with its cause in its first line, if that is more than a symptom such as a refused connection."""
    outages = (outage for outage in incident.outages if outage.subject != Subject.ALARM)  # An alarm is its own cause.
    error = next((outage.error for outage in outages if outage.sentence == problem.sentence), "")
    known = classify_error(error)
    stated = f'the logs state the cause "{error}"'
    if problem.heading is not Heading.OUTAGE or stated not in problem.why or (known and known.depth < Depth.ROOT):
        return problem
    why = tuple(text for text in problem.why if text != stated)
    return structs.replace(problem, sentence=f"{problem.sentence}, and {stated}", why=why)


def _explain_outage(outage: IncidentOutage, incident: Incident) -> list[str]:
    why = [*_shorten(outage.parts), *list_causes(mark_start(outage), incident)]
    if outage.is_open:
        why.append(f"the logs show this until {datetime.fromtimestamp(outage.end, UTC):%H:%M:%S}, and show no recovery")
    if outage.is_open and outage.value in (Status.DOUBTFUL, Status.CRASHED):
        why.append("a replica whose log is missing may still work")
    return why


def _describe_lasting(period: StatePeriod, why: Sequence[str], heading: Heading, id_: str) -> Problem:
    repair = _FIXES.get(period.value) or _FIXES.get(period.subject, "")
    fixes = make_fixes("" if period.cause else repair, "" if heading is Heading.WARNING else _TO_PASS)
    return Problem(heading, period.sentence, (id_,), _cite(period), tuple(why), fixes=fixes)


def _cite(period: StatePeriod) -> tuple[Place, ...]:
    return (Place("", period.file, period.line),)


def _shorten(sentences: list[str]) -> list[str]:
    if len(sentences) <= PARTS_SHOWN:
        return sentences
    return [*sentences[:PARTS_SHOWN], f"and {len(sentences) - PARTS_SHOWN:,} more failures, which --json lists"]
