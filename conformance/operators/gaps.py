"""Lists what a campaign has left open, and what therefore rules out `holds`, for `kubeproof operator` and `conform`.

These cases leave the result unknown:

- A failure did not occur again in two replays, or a test did not reach the request for its fault in three tries. On an
  overloaded machine a leader may lose its Lease, so lower `--jobs`.
- A test has ended at an accepted effect, so the rest of its plan was not checked.
- The cluster refused all the everyday events that were selected.
- A request needed an admission or conversion webhook that nothing serves, whatever its `failurePolicy`. That means that the
  webhook has no listener, that its URL is not the operator's, or that its path never responds with success. It does not matter
  if calls to a working webhook fail under a fault. One that matches no request is only named (unexercised.py).
- A retry came only after more than four times the patience. The result says which `--patience` to use.
- The operator wrote nothing after its start, or some sort of write never got a fault.
- The operator does not really work even without a fault (health.py).
"""

import shlex
from collections.abc import Iterator

from kubeproof.conformance.operators.campaign import Campaign
from kubeproof.conformance.operators.effects import identify
from kubeproof.conformance.operators.harness.control_plane.steps import describe_step
from kubeproof.conformance.operators.harness.faults.faults import describe_write_at
from kubeproof.conformance.operators.harness.inputs import ANY_NAME, AT_REQUESTS, AT_WRITES, CUTS, Point
from kubeproof.conformance.operators.ledger import DECIDED, REPLAYS, TRIES, Entry, Status
from kubeproof.conformance.operators.plan import Plan
from kubeproof.conformance.operators.properties import NOT_REPLAYED, WITHOUT_FAULT
from kubeproof.conformance.run.limits import LimitReached, explain_stop
from kubeproof.conformance.run.results.decision import Account
from kubeproof.conformance.run.results.demands import Demand, DemandKind
from kubeproof.conformance.run.results.gaps import Doubt, Gap, GapKind, Limit
from kubeproof.conformance.run.results.place import Place
from kubeproof.conformance.run.text.english import format_count
from kubeproof.conformance.workers.executor import WorkerLost


def account_for_tests(campaign: Campaign) -> Account:
    """Return the selected tests as the subjects of the claim, with those that were checked or have an excuse."""
    account = Account()
    for entry in campaign.ledger.entries.values():
        subject = Demand(DemandKind.CASE, str(entry.case))
        account.demands.append(subject)
        if entry.is_cut_short:
            continue
        if entry.passed and (entry.passed.has_excuse or entry.passed.is_event_refused):
            account.excused.add(subject)
        elif entry.status in DECIDED:
            account.used.add(subject)
        elif entry.status is Status.NOT_REACHED and is_repetition(entry, campaign):
            account.excused.add(subject)
    return account


def list_gaps(campaign: Campaign, interruption: LimitReached | WorkerLost | None, unconfirmed: int) -> Iterator[Gap]:
    """Yield the gaps of a campaign. `unconfirmed` is the number of groups whose failures have not recurred."""
    if interruption:
        yield _explain_interruption(campaign, interruption)
    yield from _list_unaccepted_doubts(campaign)
    if campaign.stopped_by:
        yield Gap(GapKind.FAILED_WORK, f"no fault was tried, since {campaign.stopped_by}")
    yield from _find_slow_retry(campaign)
    if unconfirmed:
        reason = NOT_REPLAYED if interruption else f"did not recur in {REPLAYS} replays"
        yield Gap(GapKind.UNSETTLED, f"{format_count(unconfirmed, 'failure')} {reason}")
    yield from _find_early_end(campaign)
    yield from _find_missed_faults(campaign)
    yield from _find_untested_write(campaign)
    yield from campaign.gaps.values()


def _explain_interruption(campaign: Campaign, interruption: LimitReached | WorkerLost) -> Gap:
    ledger = campaign.ledger
    done = len(ledger.list_with_status(*DECIDED))
    tests = format_count(len(ledger.entries), "test")
    if not ledger.entries:
        progress = "before the fault-free runs had finished"
    elif done == len(ledger.entries):
        progress = f"after the {tests}, but before the check had finished"
    else:
        progress = f"after {done:,} of {tests}; add --resume to run the rest"
    return explain_stop(interruption, f"{interruption} {progress}", GapKind.FAILED_WORK)


def _list_unaccepted_doubts(campaign: Campaign) -> Iterator[Gap]:
    for doubt in campaign.list_doubts():
        if (id_ := identify(doubt)) not in campaign.plan.accepted:
            sentence = WITHOUT_FAULT + doubt.message
            advice = (doubt.advice,) if doubt.advice else ()
            place = _locate_step(campaign.plan, doubt.step)
            parts = Doubt(sentence, fixes=advice, place=place, accept=id_)
            reason = f"{sentence} (if that is intended: --accept {id_})"
            yield Gap(GapKind.UNSETTLED, reason, doubts=(parts,))
    for doubt in campaign.list_unserved_webhooks():
        if (id_ := identify(doubt)) not in campaign.plan.accepted:
            reason = f"{doubt.message} (if that is intended, add {id_} to the plan's `accept`)"
            yield Gap(GapKind.FAILED_WORK, reason, doubts=(Doubt(doubt.message, accept=id_),))


def _locate_step(plan: Plan, step: int | None) -> Place | None:
    return Place(f"step {step}, {describe_step(plan.steps[step - 1])}", plan.file, plan.lines[step - 1]) if step else None


def _find_slow_retry(campaign: Campaign) -> Iterator[Gap]:
    entries = campaign.ledger.entries.values()
    if delays := {entry.passed.retry_s: entry.case for entry in entries if entry.passed and entry.passed.retry_s}:
        slowest_s = max(delays)
        fault = campaign.describe_faults(delays[slowest_s])
        problem = f"if {fault}, its retry takes {slowest_s:.0f} s, so other tests may have ended too early"
        yield Gap(GapKind.LIMIT, f"{problem}: use --patience {1.5 * slowest_s:.0f}", limit=Limit.SIZE)


def _find_early_end(campaign: Campaign) -> Iterator[Gap]:
    if cut_short := [entry for entry in campaign.ledger.entries.values() if entry.is_cut_short]:
        first = cut_short[0]
        assert first.passed
        problem = f"an accepted problem has ended {format_count(len(cut_short), 'test')} early, such as `{first.case}`"
        fix = "correct that problem, or omit its tests with --only"
        yield Gap(GapKind.FAILED_WORK, f"{problem}, which was not checked from step {first.passed.ended_in_step} on: {fix}")


def _find_missed_faults(campaign: Campaign) -> Iterator[Gap]:
    ledger = campaign.ledger
    missed = [entry for entry in ledger.list_with_status(Status.NOT_REACHED) if not is_repetition(entry, campaign)]
    # A cut that a busy machine has spoilt concerns one property, and leadership.py reports it.
    if missed := [entry for entry in missed if not (entry.was_starved and entry.case.kinds in CUTS)]:
        tests = format_count(len(missed), "test")
        first = missed[0]
        problem = f"the fault of {tests} could not be injected in {TRIES} tries"
        cause = ", since the leader lost its Lease on a busy machine" if first.was_starved else ""
        yield Gap(GapKind.FAILED_WORK, f"{problem}{cause}: try one alone, with --replay {shlex.quote(str(first.case))}")
    selected = [entry for entry in ledger.entries.values() if entry.case.faults]
    if selected and all(entry.passed and entry.passed.is_event_refused for entry in selected):
        fault = campaign.describe_faults(selected[0].case)
        yield Gap(GapKind.FAILED_WORK, f"no fault was tried, since the cluster does not allow that {fault}: select other tests")


def _find_untested_write(campaign: Campaign) -> Iterator[Gap]:
    if not campaign.applicable:
        return
    tested = {fault.point for case in campaign.applicable for fault in case.faults if fault.point and fault.kind in AT_WRITES}
    for record in campaign.samples:
        points = [write.point for write in record.writes if write.point and not write.point.resource.endswith("/status")]
        if untested := [point for point in points if not any(_is_alike(point, other) for other in tested)]:
            reason = "occurs only in some runs: add a step that always causes it"
            if record.longest_silence_s > campaign.patience_s:
                reason = f"follows a slow timer: use --patience {2 * record.longest_silence_s:.0f}"
            write = describe_write_at(untested[0], record.kinds)
            yield Gap(GapKind.FAILED_WORK, f"no fault was tried at the request to {write}, which {reason}")
            return


def is_repetition(missed: Entry, campaign: Campaign) -> bool:
    """Whether a test is about a request that has had the same fault earlier in its step.

    Events that arrive together start one reconcile or two, so the last of these requests need not occur in a test.
    """
    fault = missed.case.faults[0] if len(missed.case.faults) == 1 else None
    if missed.was_starved or not (fault and fault.point and fault.kind in AT_REQUESTS):
        return False
    tested = (
        other for entry in campaign.ledger.list_with_status(*DECIDED) for other in entry.case.faults if other.kind == fault.kind
    )
    return any(other.point and other.point[:3] == fault.point[:3] for other in tested)


def _is_alike(point: Point, tested: Point) -> bool:
    """Whether a write is of a sort that has got faults. How often an object is updated may depend on a race."""
    is_named_alike = tested.name in (point.name, ANY_NAME) or point.verb in ("update", "patch")
    return (point.verb, point.resource) == (tested.verb, tested.resource) and is_named_alike
