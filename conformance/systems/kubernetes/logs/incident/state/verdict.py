"""Decides the two properties of the state: that etcd is one store, and that the control plane recovers from each outage.

No finite log can show that a cluster never recovers. So an outage that continues is a gap, and never a violation.
"""

from collections.abc import Iterable, Iterator, Sequence

from kubeproof.conformance.run.reading.format import TraceFinding
from kubeproof.conformance.run.results.decision import Account
from kubeproof.conformance.run.results.findings import Finding
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.run.settings.acceptance import try_accept
from kubeproof.conformance.systems.kubernetes.logs.facts.properties import ONE_LEADER
from kubeproof.conformance.systems.kubernetes.logs.incident.state.outages import Outage, find_shutdown
from kubeproof.conformance.systems.kubernetes.logs.incident.state.periods import LAG_S, Period, Status, Subject
from kubeproof.conformance.systems.kubernetes.logs.incident.state.splits import Side, Split
from kubeproof.conformance.systems.kubernetes.logs.incident.state.wording import describe_period
from kubeproof.conformance.systems.kubernetes.logs.readers.components.entries import Entry
from kubeproof.conformance.systems.kubernetes.logs.readers.components.outcomes import ONE_STORE, RECOVERS, Outcomes


def report_split(split: Split, outcomes: Outcomes) -> None:
    """Report two stores as a violation, with the lines that show both leaders and the cause."""
    period, older, newer = split
    lines = [(line, f"{side.member.name} rejects a cluster id") for side in (older, newer) for line in side.rejections[:1]][:1]
    if newer.origin:
        lines.append((newer.origin, f"{newer.member.name} leaves its cluster"))
    lines += [(side.view.lines[0], f"{side.member.name} has a leader") for side in (older, newer)]
    sides = f"{_describe_side(newer)} and {_describe_side(older)} have different leaders, and both accept writes"
    outcomes.report_violation(ONE_STORE, f"{describe_period(period, ' UTC')}: {sides}", *lines)


def blame_splits(
    violations: Iterable[tuple[Entry, TraceFinding]], splits: Sequence[Split]
) -> Iterator[tuple[Entry, TraceFinding]]:
    """Yield the violations. Two leaders of a component after a split need no pause, which is their usual cause."""
    for line, finding in violations:
        if finding.property == ONE_LEADER and any(split.period.start < line.time for split in splits):
            yield (
                line,
                finding._replace(cause="etcd was split before, and each store has its own Lease", advice="repair the split"),
            )
        else:
            yield line, finding


def _describe_side(side: Side) -> str:
    if side.is_forced:
        return f"{side.member.name} (after --force-new-cluster)"
    return f"{side.member.name} (cluster {side.cluster})" if side.cluster else side.member.name


def account_for_state(
    account: Account, periods: Sequence[Period], outages: Sequence[Outage], elections: Sequence[Period]
) -> None:
    """Add a gap for what continues, unless the user accepts it. Recovery holds if the logs show one, or a shutdown.

    `elections` are those of Raft that outlast the logs. One is accepted under the key of the outage that it may become.
    """
    failing = [outage.main for outage in outages if outage.main.is_open]
    lasting = [(RECOVERS, period, describe_period(period, " UTC")) for period in failing]
    for election in elections:
        if not any(_may_be_same_event(period, election) for period in failing):
            lasting.append((RECOVERS, election, _describe_election(election)))
    mismatches = [period for period in periods if (period.subject, period.value) == (Subject.STORES, Status.DOUBTFUL)]
    lasting += [(ONE_STORE, period, describe_period(period, " UTC")) for period in mismatches]
    for id_, period, sentence in reversed(lasting):
        if try_accept(Finding(id_, sentence), account, f"{id_}: {period.subject} {period.name}".strip()):
            account.outside[id_] = "the file of --accepted allows that the logs end in this state"
        else:
            account.gaps.insert(0, Gap(GapKind.UNSETTLED, sentence, (id_,), period.place))
    failures = [period for period in periods if period.is_failure]
    has_recovered = bool(outages) or (bool(failures) and not any(period.is_open for period in failures))
    if not lasting and (has_recovered or find_shutdown(periods)):
        account.checked.append(RECOVERS)


def _may_be_same_event(outage: Period, election: Period) -> bool:
    """Whether an outage is that of the election's store, or of a service that has failed since the store lost its leader."""
    if outage.subject is Subject.QUORUM:
        return outage.name == election.name
    return outage.subject is not Subject.ALARM and outage.start >= election.start - LAG_S


def _describe_election(election: Period) -> str:
    lack = describe_period(election, " UTC")
    return f"{lack}, and the logs end too soon to tell an election from an outage: add later logs of the members"
