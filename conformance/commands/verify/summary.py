"""Formats the summary of `kubeproof verify`, which can have hundreds of results.

Each group, such as the proofs or the traces, gets one line when it has finished, and only the results that do not hold follow
in full. For a user's repository, the line also names what `holds` would hide: reachable hazards, accepted violations, and what
was not checked. Below it stands what has passed.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from datetime import datetime
from itertools import groupby
from typing import BinaryIO

import click

from kubeproof.conformance.commands.explore.hazards import list_reachable_hazards
from kubeproof.conformance.commands.manifests.text import (
    format_closing_notes,
    format_comparison,
    format_coverage,
    format_failures,
    format_hazards,
    format_patches,
    has_passed_without_pods,
    list_passed_events,
    list_warnings,
)
from kubeproof.conformance.commands.prove.text import list_unmet
from kubeproof.conformance.commands.table import present
from kubeproof.conformance.report.fields import get_kept_time
from kubeproof.conformance.report.headings import Heading
from kubeproof.conformance.report.lines import indent, select_brief
from kubeproof.conformance.report.opening import format_release
from kubeproof.conformance.report.presenter import AnyPresenter
from kubeproof.conformance.report.results import format_verdict, make_printable
from kubeproof.conformance.run.decision import Account, decide
from kubeproof.conformance.run.details.check import CheckDetails
from kubeproof.conformance.run.details.manifests import BaseDetails, ManifestsDetails
from kubeproof.conformance.run.properties import list_checked, list_outside, list_violated
from kubeproof.conformance.run.verdict import SEVERITY, Result, Verdict
from kubeproof.conformance.systems.kubernetes.objects.sentences import format_count, join_with_and

NAMED_MAX = 4
"""A group's line names at most so many hazards, properties or files."""
SUMMARY_BYTES_MAX = 1_000_000
"""GitHub drops a summary of more than 1 MiB."""
SUMMARIZED = "failover", "manifests"
"""Several results of these kinds share a table or a cause."""
GROUP_NAMES = {
    "operator": "operators",
    "check": "traces",
    "replay": "replays",
    "exploration": "explorations",
    "proof": "proofs",
    "simulation": "simulations",
    "comparison": "comparisons",
    "bug": "bugs",
    "placement": "pod placements",
    "timing": "leader election timers",
}


def format_group(name: str, results: Sequence[Result], seconds: float, remarks: Iterable[str], *, shows_hazards: bool) -> str:
    """Return the line of a group. Its verdict is the one that decides the exit code."""
    presenters = [*map(present, results)]
    counts = Counter(presenter.ci_verdict for presenter in presenters)
    worst = max(counts, key=SEVERITY.__getitem__, default=decide(Account()).verdict)
    coverage = format_coverage(results)
    # Beside a number of applications, a bare count would seem to be of applications, too.
    failures = _count_failures(presenters)
    others = "".join(f", {format_count(count, 'check') if coverage else count} {word}" for word, count in failures.items())
    has_reproduced = any(presenter.heading is Heading.REPRODUCED for presenter in presenters)
    coverage = coverage or f"{counts[Verdict.HOLDS]} of {len(results)} {'as expected' if has_reproduced else 'hold'}"
    label = "SKIPPED " if is_skipped(results) else format_verdict(_choose_heading(presenters, worst) if shows_hazards else worst)
    return f"{label}  {name}  ({coverage}{others}, {seconds:.1f} s)  {make_printable('; '.join(remarks))}".rstrip()


def format_kept(results: Sequence[Result]) -> str:
    """Say how many of the results come from the cache, and when the oldest was kept. Without any it is empty."""
    times = [*filter(None, map(get_kept_time, results))]
    if not times:
        return ""
    share = "" if len(times) == len(results) else f"{len(times)} "
    return f"{share}cached since {datetime.fromisoformat(min(times)):%Y-%m-%d %H:%M} UTC"


def _count_failures(presenters: Iterable[AnyPresenter]) -> Counter[str]:
    """Count the results that have not passed, by what has happened to them."""
    failed = [presenter for presenter in presenters if not presenter.has_passed]
    return Counter("without the expected violation" if _has_missed(each) else str(each.ci_verdict) for each in failed)


def _has_missed(presenter: AnyPresenter) -> bool:
    return presenter.ci_verdict is Verdict.VIOLATED and presenter.heading is Heading.MISSED


def _choose_heading(presenters: Sequence[AnyPresenter], worst: Verdict) -> Heading:
    """Return the first word of a group, which says if hazards, conditions or reproduced violations are its worst news."""
    deciding = [presenter for presenter in presenters if presenter.ci_verdict is worst]
    if worst is Verdict.HOLDS and any(presenter.heading is Heading.HAZARD or presenter.hazards for presenter in deciding):
        return Heading.HAZARD
    if worst is Verdict.VIOLATED and all(presenter.heading is Heading.FAILING_HAZARD for presenter in deciding):
        return Heading.FAILING_HAZARD
    if deciding and all(map(_has_missed, deciding)):
        return Heading.MISSED
    for heading in (Heading.CONDITIONAL, Heading.REPRODUCED):
        if any(presenter.heading is heading for presenter in deciding):
            return heading
    return Heading[worst.name]


def format_passed(presenters: Sequence[AnyPresenter]) -> list[str]:
    """Return the lines below that of a group: what differs from the base, and the first checks that have passed."""
    results = [presenter.result for presenter in presenters]
    lines = list_passed_events(results)
    passed = [presenter for presenter in presenters if presenter.has_passed and presenter.result.kind != "manifests"]
    passed.sort(key=lambda presenter: presenter.heading is Heading.HOLDS)
    for presenter in passed:
        news = _state_news(presenter)
        lines.append(": ".join(filter(None, (_name_pass(presenter), presenter.label or presenter.title, news))))
    if len(lines) > NAMED_MAX + 1:
        lines[NAMED_MAX:] = ["(more passed checks with --verbose)"]
    return [*_format_comparisons(results), *indent(lines)]


def _name_pass(presenter: AnyPresenter) -> str:
    if presenter.heading is Heading.REPRODUCED:
        return "reproduced"
    return "passed with hazards" if presenter.hazards else "passed"


def _state_news(presenter: AnyPresenter) -> str:
    if presenter.hazards:
        hazards = " ".join(f"{hazard.id}: {hazard.sentence}" for hazard in presenter.hazards)
        return f"these hazards can happen, but fail no check: {hazards}"
    if unmet := list_unmet(presenter.result):
        return f"only if you assume {join_with_and(unmet)}, which Kubernetes does not guarantee"
    outcome = presenter.state_outcome()
    if not outcome and isinstance(presenter.details, CheckDetails) and (count := len(list_checked(presenter.result))):
        return f"it violates none of the {count} checked properties" if count > 1 else "the only checked property holds"
    return outcome


def _format_comparisons(results: Sequence[Result]) -> list[str]:
    return [line for result in results if isinstance(result.details, BaseDetails) for line in format_comparison(result)]


def list_single_failures(presenters: Iterable[AnyPresenter]) -> list[AnyPresenter]:
    """Return the failures that are printed one by one."""
    return [presenter for presenter in presenters if presenter.result.kind not in SUMMARIZED and not presenter.has_passed]


def format_ending(results: Sequence[Result]) -> list[str]:
    """Return the other failures, and the total."""
    return [*_summarize_failovers(results), *_summarize_manifests(results), format_total(results)]


def write_summary(file: BinaryIO, presenters: Sequence[AnyPresenter]) -> None:
    """Write the failures as Markdown, for the summary of a job. In an indented block, no text of the input is markup."""
    results = [presenter.result for presenter in presenters]
    lines = [
        *[line for presenter in list_single_failures(presenters) for line in presenter.format_text()],
        *_summarize_failovers(results),
        *_format_comparisons(results),
        *_summarize_manifests(results, has_warnings=False),
        *format_patches(results),
    ]
    block = "".join(f"    {make_printable(click.unstyle(line))}\n" for line in select_brief(lines, Counter())).encode()
    if warnings := list_warnings(results):
        folded = "".join(f"    {line}\n" for line in warnings)
        block += f"\n<details><summary>Warnings: {len(warnings)}</summary>\n\n{folded}\n</details>\n".encode()
    if len(block) > SUMMARY_BYTES_MAX:
        block = block[:SUMMARY_BYTES_MAX].rpartition(b"\n")[0] + b"\n\nThe log of the job has the rest.\n"
    title = "; ".join(filter(None, [format_coverage(results), format_total(results)]))
    file.write(f"### kubeproof: {title}\n\n".encode() + block)


def _summarize_failovers(results: Sequence[Result]) -> Iterator[str]:
    """Yield the table of each control plane that does not hold."""
    from kubeproof.conformance.commands.failover.outages import format_cluster

    failovers = [result for result in results if result.kind == "failover"]
    for _, group in groupby(failovers, lambda result: result.subject):
        if not all(own := [*group]):
            yield from format_cluster(own)


def _summarize_manifests(results: Sequence[Result], *, has_warnings: bool = True) -> Iterator[str]:
    manifests = [result for result in results if result.kind == "manifests"]
    yield from format_failures(manifests)
    yield from format_hazards(manifests)
    yield from format_closing_notes(manifests, has_warnings=has_warnings, is_configured=True)


def list_caveats(results: Sequence[Result]) -> Iterator[str]:
    """Yield what `holds` does not say: hazards, accepted violations, and what was not checked for at least one subject.

    A property that another subject violates is omitted, since the line has no room for the subjects that make the difference.
    Those of manifests follow with their reasons.
    """
    manifests = [result.details for result in results if isinstance(result.details, ManifestsDetails)]
    checks = [result.details for result in results if isinstance(result.details, CheckDetails)]
    hazards = [hazard.id for result in results for hazard in list_reachable_hazards(result)]
    accepted = [violation.property for details in manifests for violation in details.accepted_violations]
    violated = {*accepted, *[name for result in results for name in list_violated(result)]}
    others = [result for result in results if result.kind != "manifests"]
    if unchecked := {name for result in others for name in list_outside(result)} - violated:
        yield f"not checked: {len(unchecked)} {'property' if len(unchecked) == 1 else 'properties'} (-v says why)"
    if manifests and sum(map(has_passed_without_pods, results)) == len(manifests):
        yield "not checked: what happens to pods"
    found = {
        "hazards reachable": [*hazards, *[name for details in manifests for name in details.hazards or ()]],
        "accepted violations": accepted,
        "skipped, not recognised": [file for details in checks for file in details.skipped_files or ()],
        "release": [*filter(None, map(format_release, results))],
    }
    for title, repeated in found.items():
        if names := [*dict.fromkeys(repeated)]:
            more = f" and {len(names) - NAMED_MAX:,} more" if len(names) > NAMED_MAX else ""
            yield f"{title}: {', '.join(names[:NAMED_MAX])}{more}"


def is_skipped(results: Sequence[Result]) -> bool:
    """Whether only the comparison with the base has a result, and that has passed."""
    return len(results) == 1 and isinstance(results[0].details, BaseDetails) and bool(results[0])


def list_checks(results: Sequence[Result]) -> list[Result]:
    """Return the results that count as checks. That the comparison with the base has succeeded says nothing of the change."""
    return [result for result in results if not (result and isinstance(result.details, BaseDetails))]


def format_total(results: Sequence[Result]) -> str:
    """Return how many of the results hold."""
    if is_skipped(results):
        return "nothing was checked"
    results = list_checks(results)
    failures = _count_failures(map(present, results))
    passed = len(results) - failures.total()
    others = "".join(f", {count} {word}" for word, count in failures.items())
    partial = sum(map(has_passed_without_pods, results))
    caveat = f" ({partial} only for the manifests themselves, not for what happens to pods)" if partial else ""
    return f"{passed} of {len(results)} {'check' if len(results) == 1 else 'checks'} passed{caveat}{others}"
