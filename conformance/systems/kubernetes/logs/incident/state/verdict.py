"""Decides the two properties of the state: that etcd is one store, and that the control plane recovers from each outage.

No finite log can show that a cluster never recovers. So an outage that continues is a gap, and never a violation.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence

from kubeproof.conformance.run.reading.format import TraceFinding
from kubeproof.conformance.run.results.decision import Account
from kubeproof.conformance.run.results.demands import Demand, DemandKind
from kubeproof.conformance.run.results.findings import Finding
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.run.settings.acceptance import is_accepting, note_tested, reject_wide_key, try_accept
from kubeproof.conformance.systems.kubernetes.logs.facts.properties import ONE_LEADER
from kubeproof.conformance.systems.kubernetes.logs.incident.state.effects import is_effect
from kubeproof.conformance.systems.kubernetes.logs.incident.state.keys import list_keys, name_failure
from kubeproof.conformance.systems.kubernetes.logs.incident.state.outages import Outage, accompanies, find_shutdown
from kubeproof.conformance.systems.kubernetes.logs.incident.state.periods import LAG_S, Period, Status, Subject
from kubeproof.conformance.systems.kubernetes.logs.incident.state.splits import Side, Split
from kubeproof.conformance.systems.kubernetes.logs.incident.state.wording import describe_period
from kubeproof.conformance.systems.kubernetes.logs.readers.components.entries import Entry
from kubeproof.conformance.systems.kubernetes.logs.readers.components.messages import MINIKUBE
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
    account: Account, periods: Sequence[Period], outages: Sequence[Outage], unsettled: Sequence[Period], witnesses: Sequence[str]
) -> None:
    """Add a gap for what continues, unless the user accepts it. Recovery holds if the logs show one, or a shutdown.

    `unsettled` and `witnesses` are those of the State.
    """
    failing = [[period for period in (outage.main, *outage.others) if period.is_open] for outage in outages]
    lasting: list[tuple[str, list[Period], Callable[[Period, str], str]]]
    lasting = [(RECOVERS, parts, describe_period) for parts in failing if parts]
    shutdown = find_shutdown(periods)
    for period in unsettled:
        is_known = any(_may_be_same_event(part, period) for parts in failing for part in parts)
        if not is_known and not (shutdown and period.subject is Subject.WITNESS and accompanies(period, shutdown)):
            lasting.append((RECOVERS, [period], _describe_unsettled))
    mismatches = [period for period in periods if (period.subject, period.value) == (Subject.STORES, Status.DOUBTFUL)]
    lasting += [(ONE_STORE, [period], describe_period) for period in mismatches]

    failures = [period for period in periods if period.is_failure]
    processes = [period for period in failures if period.is_open and period.name in witnesses]
    causes = [part for parts in failing for part in parts]
    gaps = []
    for id_, parts, describe in lasting:
        # Each part with a cause of its own needs a key. The first one stands for the others in the result.
        own = [part for part in parts if not is_effect(part, causes, processes)]
        new = [
            part for part in own if not _try_accept(id_, part, list_keys(id_, part, processes), describe(part, " UTC"), account)
        ]
        gaps += [Gap(GapKind.UNSETTLED, describe(part, " UTC"), (id_,), part.place) for part in new[:1]]
    account.gaps[:0] = gaps
    has_recovered = bool(outages) or (bool(failures) and not any(period.is_open for period in failures))
    if not lasting and (has_recovered or shutdown):
        account.checked.append(RECOVERS)

    down = {period.name for period in (*failures, *unsettled) if period.is_open and period.value != Status.STOPPED}
    for name in witnesses:
        if name.endswith(MINIKUBE):
            problem = f"nothing shows that the control plane runs after `{MINIKUBE}`"
            account.demands.append(Demand(DemandKind.PROCESS, name, problem, "add the logs of its components"))
            continue
        subject = Demand(DemandKind.PROCESS, name, f"nothing shows that {name} works again", "add later logs")
        account.demands.append(subject)
        if name not in down:
            account.used.add(subject)
        elif not gaps:  # A replica stands in for it, the cluster is shut down, or the user accepts its failure.
            account.excused.add(subject)
    # Logs without the outage may be of another cluster or test, so only its end shows that it is gone.
    ended = [period for outage in outages for period in (outage.main, *outage.others) if not period.is_open]
    note_tested({key for period in ended for key in list_keys(RECOVERS, period)}.__contains__)


def _try_accept(id_: str, period: Period, keys: Sequence[str | None], sentence: str, account: Account) -> bool:
    """Return whether the user accepts all causes of a failure."""
    if period.subject in (Subject.API, Subject.ELECTION):
        for key in keys:
            reject_wide_key(name_failure(id_, period), key)
    accepted = [key is not None and try_accept(Finding(id_, sentence), account, key) for key in keys]
    if any(accepted):
        account.outside[id_] = "the file of --accepted allows that the logs end in this state"
    if None in keys and is_accepting():
        why = f"{sentence}, which cannot be accepted: its lines do not tell it from a failure with another cause"
        account.gaps.append(Gap(GapKind.FAILED_WORK, why, (id_,), period.place))
    return all(accepted)


def _may_be_same_event(outage: Period, unsettled: Period) -> bool:
    """Whether an outage is that of the same store or process, or of a service that has failed since the store lost its leader."""
    if outage.subject is unsettled.subject:
        return outage.name == unsettled.name
    return unsettled.subject is Subject.QUORUM and outage.subject is not Subject.ALARM and outage.start >= unsettled.start - LAG_S


def _describe_unsettled(period: Period, zone: str) -> str:
    state = describe_period(period, zone)
    if period.subject is Subject.QUORUM:
        return f"{state}, and the logs end too soon to tell an election from an outage: add later logs of the members"
    if period.value == Status.STOPPED:
        return f"{state}, while the rest of the control plane runs on: add the log of the replica that has taken over"
    return f'{state} with "{period.error}", and the logs end too soon to tell a retry from an outage: add later logs'
