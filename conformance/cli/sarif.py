"""Writes results as SARIF 2.1.0 for `--sarif`, the format in which code hosts such as GitHub import static analysis.

Each violated property becomes a rule, and each cause an alert at the line to change. Invalid input is an error, too. An
`unknown` verdict, a reachable hazard and what only looks like a mistake are warnings.

Workloads with the same cause share one alert, whose other lines are `relatedLocations`. The id of a rule is `KIND/PROPERTY`,
`KIND/warning` or `hazard/ID`. A run that a limit or an error has stopped has `executionSuccessful: false`.
"""

import json
import os
from collections.abc import Sequence
from itertools import groupby
from pathlib import Path
from typing import BinaryIO
from urllib.parse import quote

from msgspec import structs

from kubeproof.conformance.cli.alerts import Alert, list_alerts
from kubeproof.conformance.cli.repository import locate_finding, relate_to_root
from kubeproof.conformance.report.diagnosis import Fix
from kubeproof.conformance.report.headings import Heading
from kubeproof.conformance.report.presenter import AnyPresenter
from kubeproof.conformance.report.screen import name_place
from kubeproof.conformance.run.results.details.evidence import Edit, Place
from kubeproof.conformance.run.results.gaps import GapKind
from kubeproof.conformance.run.settings.properties import list_checked, list_unchecked

SCHEMA = "https://docs.oasis-open.org/sarif/sarif/v2.1.0/errata01/os/schemas/sarif-schema-2.1.0.json"
_TEXTS = {
    "violated": ("{} is violated", "Run the same kubeproof command with --report FILE for the events that led to it."),
    "invalid": ("The input cannot be checked", "Correct the file, line and field that the message names."),
    "unknown": ("{} was not checked", "Raise the limit, or supply the data, that the message names."),
    "hazard": ("{} is reachable", "Kubernetes allows it, so it fails no check. The message says what prevents it."),
    "warning": ("The input may need a second look", "It fails no check. The message says what looks like a mistake."),
}
"""The title and the help of a rule, by the category of its alerts."""
_INTERRUPTIONS = GapKind.LIMIT, GapKind.FAILED_WORK, GapKind.INTERNAL_ERROR
"""After one of these, a finding that the file lacks may still exist."""


def write_sarif(file: BinaryIO, presenters: Sequence[AnyPresenter]) -> None:
    """Write an alert for each cause. The run's property bag says for every subject which properties were checked."""
    from importlib.metadata import version  # slow to import, and all commands import this module

    alerts = [part for alert in list_alerts(presenters) for part in _split_hazards(alert)]
    rules = [*{_make_rule_id(alert): _describe_rule(alert) for alert in alerts}.values()]
    driver = {"name": "kubeproof", "version": version("kubeproof"), "rules": rules}
    subjects = [
        {
            "subject": presenter.title,
            "verdict": presenter.result.verdict.value,
            "checked": [*list_checked(presenter.result)],
            "notChecked": list_unchecked(presenter.result),
        }
        for presenter in presenters
    ]
    run = {
        "tool": {"driver": driver},
        "results": [*map(_describe_alert, alerts)],
        "properties": {"subjects": subjects},
    }
    if any(gap.kind in _INTERRUPTIONS for presenter in presenters for gap in presenter.result.gaps):
        run["invocations"] = [{"executionSuccessful": False}]
    file.write(json.dumps({"$schema": SCHEMA, "version": "2.1.0", "runs": [run]}, indent=2).encode())


def _split_hazards(alert: Alert) -> list[Alert]:
    """Return an alert for each hazard of one cause, since people filter and dismiss them by their rules."""
    problem = alert.problem
    if problem.heading is not Heading.HAZARD or not problem.ids:
        return [alert]
    return [alert._replace(problem=structs.replace(problem, ids=(id_,))) for id_ in problem.ids]


def _make_rule_id(alert: Alert) -> str:
    problem = alert.problem
    if problem.heading is Heading.WARNING or not problem.ids:
        return f"{problem.kind}/{alert.category}"
    if problem.heading is Heading.HAZARD:
        return f"hazard/{problem.ids[0]}"
    return f"{problem.kind}/{problem.ids[0]}"


def _describe_rule(alert: Alert) -> dict[str, object]:
    """Return a rule with the three texts that GitHub's code scanning requires."""
    title, advice = _TEXTS[alert.category]
    short = title.format(next(iter(alert.problem.ids), "A property"))
    texts = {"shortDescription": short, "fullDescription": f"{short} in a kubeproof {alert.problem.kind}.", "help": advice}
    return {"id": _make_rule_id(alert), **{name: {"text": text} for name, text in texts.items()}}


def _describe_alert(alert: Alert) -> dict[str, object]:
    described: dict[str, object] = {
        "ruleId": _make_rule_id(alert),
        "level": alert.level,
        "message": {"text": alert.format_message()},
        "locations": [_describe_location(*alert.locate())],
    }
    others = [*alert.problem.places[1:], *[fix.place for fix in alert.problem.fixes if fix.place]]
    if related := [_describe_related(alert, place, number) for number, place in enumerate(dict.fromkeys(others), 1)]:
        described["relatedLocations"] = related
    # SARIF can only change a file that exists.
    if fixes := [fix for fix in alert.problem.fixes if fix.edits and all(os.path.isfile(edit.file) for edit in fix.edits)]:
        described["fixes"] = [*map(_describe_fix, fixes)]
    return described


def _describe_fix(fix: Fix) -> dict[str, object]:
    """Return the edits of a fix. Each region refers to the unchanged file (SARIF 2.1.0, section 3.57.1)."""
    changes = [
        {"artifactLocation": {"uri": _make_uri(file)}, "replacements": [*map(_describe_replacement, edits)]}
        for file, edits in groupby(sorted(fix.edits), lambda edit: edit.file)
    ]
    return {"description": {"text": fix.what}, "artifactChanges": changes}


def _describe_replacement(edit: Edit) -> dict[str, object]:
    region = {"startLine": edit.line, "startColumn": 1, "endLine": edit.line + edit.removed, "endColumn": 1}
    last = Path(edit.file).read_bytes().count(b"\n") + 1
    if region["endLine"] > last:  # The file ends without a line break.
        region = {"startLine": edit.line, "startColumn": 1, "endLine": last}
    return {"deletedRegion": region, "insertedContent": {"text": edit.text}}


def _describe_related(alert: Alert, place: Place, number: int) -> dict[str, object]:
    text = place.what or place.quote or name_place(place)
    return {"id": number, **_describe_location(*locate_finding(alert.presenter, place)), "message": {"text": text}}


def _describe_location(path: str, line: int) -> dict[str, object]:
    return {"physicalLocation": {"artifactLocation": {"uri": _make_uri(path)}, "region": {"startLine": line}}}


def _make_uri(path: str) -> str:
    """Return a path as a URI reference (SARIF 2.1.0, section 3.10.1)."""
    shown = Path(relate_to_root(path))
    return shown.as_uri() if shown.is_absolute() else quote(os.fsencode(shown))
