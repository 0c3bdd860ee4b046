"""The entry point of `kubeproof conform elector`: runs the tests on a real command, saves their Runs, and builds the result.

Without `--out`, files are written only if the elector does not hold, since a test in real time may not go the same way again.
"""

import asyncio
import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import closing
from datetime import UTC, datetime
from functools import partial
from pathlib import Path

import psutil
from msgspec.structs import asdict

from kubeproof.conformance.conform.elector.campaign import Campaign, Machine, Plan
from kubeproof.conformance.conform.elector.demands import account_for_demands
from kubeproof.conformance.conform.elector.findings import Occurrence, choose_example, group_by_cause, summarize_group
from kubeproof.conformance.conform.elector.pings import observe_pings
from kubeproof.conformance.conform.elector.points import list_possible_names
from kubeproof.conformance.conform.elector.process import Launcher
from kubeproof.conformance.conform.elector.scripts import FIRST, RELEASE, SURVEYS, TESTS
from kubeproof.conformance.operators.harness.inputs import LOOPBACK
from kubeproof.conformance.operators.harness.timing.event_loop import EventLoop
from kubeproof.conformance.run.disk.files import write_atomically
from kubeproof.conformance.run.disk.output_kinds import LOG, MARK, RUN
from kubeproof.conformance.run.disk.outputs import make_evidence_folder
from kubeproof.conformance.run.disk.replacing import Output, require_replaceable
from kubeproof.conformance.run.limits import Limits, available_processors
from kubeproof.conformance.run.results.decision import Account, decide
from kubeproof.conformance.run.results.demands import Demand, DemandKind
from kubeproof.conformance.run.results.details.elector import ElectorDetails, ElectorFinding, ElectorTest
from kubeproof.conformance.run.results.findings import AnyFinding
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.settings.acceptance import get_accepted_keys, make_key, note_tested, reject_wide_key, try_accept
from kubeproof.conformance.run.text.english import format_count
from kubeproof.conformance.serve.credentials import generate_certificate
from kubeproof.conformance.systems.election.trace.checking import IN_TEST, is_cut_short, list_hazardous
from kubeproof.conformance.systems.election.trace.events import Trace, write_trace

KIND = "conform"
HAZARD = "hazard"
SPARE_BYTES = 1 << 30
"""No further test starts while less memory is available."""


def check_elector(subject: str, plan: Plan, out: Path | None, limits: Limits, announce: Callable[[str], None]) -> Result:
    """Test the driver that a command starts. Raises InvalidInput."""
    started = time.monotonic()
    if out is not None:
        _require_free_names(out)
    loop = EventLoop()
    identity = generate_certificate(LOOPBACK, datetime.now(UTC))
    with closing(Launcher(plan.command, plan.timers, identity)) as launcher, asyncio.Runner(loop_factory=lambda: loop) as runner:
        can_start = partial(_can_start, available_processors())
        machine = Machine(launcher.launch, partial(observe_pings, launcher), can_start, time.time() - loop.time())
        campaign = Campaign(plan, machine, limits, announce)
        runner.run(campaign.run())
    if loop.first_crash:
        raise loop.first_crash
    return build_result(subject, campaign, out, time.monotonic() - started)


def _require_free_names(folder: Path) -> None:
    """Raise InvalidInput if a test could replace a user's file, such as crash.log."""
    names = [name for survey in (FIRST, *SURVEYS) for name in list_possible_names(survey.name)]
    for name in [*names, *[test.name for test in TESTS]]:
        outputs = [Output("--out", str(folder / f"{name}.ndjson"), RUN), Output("--out", str(folder / f"{name}.log"), LOG)]
        require_replaceable(outputs)


def _can_start(processors: int, starting: int) -> bool:
    return starting < processors and psutil.virtual_memory().available > SPARE_BYTES


def build_result(subject: str, campaign: Campaign, out: Path | None, seconds: float) -> Result:
    """Return the result of a campaign that has run."""
    plan = campaign.plan
    tests = [campaign.tests[name] for name in sorted(campaign.tests)]
    account = Account(gaps=[*campaign.gaps])
    for _, own, _ in tests:
        account.extend(Account(own.checked, [], own.gaps, own.outside))
    if RELEASE in campaign.tests:  # It knows best why there is no release.
        account.outside |= campaign.tests[RELEASE].account.outside
    account.outside = {name: reason for name, reason in account.outside.items() if name not in account.checked}
    groups = _omit_accepted(group_by_cause(tests), account)
    account.findings += [finding for group in groups.values() for finding, _ in group]
    account.outside |= list_hazardous(account)
    account.extend(account_for_demands(plan, [test.trace for test in tests]))
    account.extend(_account_for_tests(campaign))
    decision = decide(account)
    if out is None and tests and decision.verdict is not Verdict.HOLDS:
        out = make_evidence_folder()

    results = {}
    for trace, own, output in tests:
        name = trace.options.test
        results[name] = ElectorTest(name, *_state_outcome(own), _save_run(out, trace, output))
    violations = []
    hazards = []
    for code, group in groups.items():
        options = [*plan.options, f"--forbid={code}"] if code in plan.forbidden else plan.options
        finding = summarize_group(code, group, options, plan.command)
        finding.run = results[finding.tests[0]].run
        if group[0].finding.excuse:
            hazards.append(finding)
        else:
            finding.report_file = _save_report(out, finding)
            violations.append(finding)
    details = ElectorDetails(
        tests=len(tests),
        lock=campaign.lock.kind if campaign.lock else None,
        timers=asdict(plan.timers),
        violations=violations,
        hazards=hazards,
        results=[*results.values()],
        processor_s=round(time.process_time(), 1),
        example=None if any(finding.lanes for finding in violations + hazards) else choose_example(tests),
    )
    message = None
    if decision.verdict is Verdict.HOLDS:
        message = "the elector keeps each checked guarantee" + (" in the tests that --only selects" if plan.only else "")
    elif decision.verdict is Verdict.UNKNOWN and len(decision.gaps) > 1:
        message = f"{decision.gaps[0].reason}; and {format_count(len(decision.gaps) - 1, 'more undecided check')}"
    return decision.make_result(subject, KIND, details, message=message, seconds=seconds)


def _omit_accepted(groups: Mapping[str, Sequence[Occurrence]], account: Account) -> dict[str, list[Occurrence]]:
    remaining: dict[str, list[Occurrence]] = {}
    for code, group in groups.items():
        for occurrence in group:
            key = _make_key(*occurrence)
            if not occurrence.finding.excuse:
                reject_wide_key(make_key(occurrence.finding), key)
            if not try_accept(occurrence.finding, account, key):
                remaining.setdefault(code, []).append(occurrence)
    return remaining


def _make_key(finding: AnyFinding, trace: Trace) -> str:
    """Several mistakes look like one cause in a trace, so a key accepts its cause only in the test that has shown it."""
    return make_key(finding) + IN_TEST + trace.options.test


def _account_for_tests(campaign: Campaign) -> Account:
    """Return the tests as the subjects of the claim, and note which accepted keys they would have shown."""
    account = Account(demands=[*map(_demand_test, campaign.unfinished)])
    whole: set[str] = set()
    for name, (trace, own, _) in campaign.tests.items():
        subject = _demand_test(name, trace.events[-1].args.text)
        account.demands.append(subject)
        if any(not finding.excuse and _make_key(finding, trace) not in get_accepted_keys() for finding in own.findings):
            account.used.add(subject)
        if own.gaps or is_cut_short(trace, own):
            continue
        if not trace.events[-1].args.text:
            whole.add(name)
        if subject not in account.used:
            (account.excused if own.findings else account.used).add(subject)
    note_tested(lambda key: key.partition(IN_TEST)[2] in whole)
    return account


def _demand_test(name: str, obstacle: str = "") -> Demand:
    problem = f"the test {name} did not finish" + (f", since {obstacle}" if obstacle else "")
    return Demand(DemandKind.CASE, name, problem, "correct the difference that ends it, or omit it with --only")


def _state_outcome(account: Account) -> tuple[str, str]:
    """Return the verdict of one test, and its reason."""
    decision = decide(account)
    if account.findings and not decision.violations and not account.gaps:
        return HAZARD, ", ".join(dict.fromkeys(finding.code for finding in account.findings))
    return decision.verdict.value, decision.explain()


def _save_run(folder: Path | None, trace: Trace, output: Sequence[str]) -> str | None:
    if folder is None:
        return None
    path = str(folder / f"{trace.options.test}.ndjson")
    with write_atomically(path) as file:
        write_trace(file, trace)
    with write_atomically(str(folder / f"{trace.options.test}.log")) as file:
        file.write(MARK.encode())
        file.write("".join(f"{line}\n" for line in output).encode())
    return path


def _save_report(folder: Path | None, finding: ElectorFinding) -> str | None:
    if folder is None:
        return None
    path = str(folder / f"{finding.id}.md")
    with write_atomically(path) as file:
        file.write(finding.report.encode(errors="replace"))
    return path
