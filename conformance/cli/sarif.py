"""Writes results as SARIF 2.1.0 for `--sarif`, the format in which code hosts such as GitHub import static analysis.

Each violated property becomes a rule, and each finding an alert at its file and line. Invalid input is an error, too. An
`unknown` verdict and a reachable hazard are warnings.
"""

from __future__ import annotations

import json
import os
from collections.abc import Sequence
from itertools import starmap
from pathlib import Path
from typing import BinaryIO
from urllib.parse import quote

from kubeproof.conformance.cli.repository import locate_finding, relate_to_root
from kubeproof.conformance.report.annotations import Annotation, collect_annotations, collect_warnings
from kubeproof.conformance.report.hazards import explain_hazard
from kubeproof.conformance.report.presenter import AnyPresenter
from kubeproof.conformance.run.details.exploration import ExploredHazard
from kubeproof.conformance.run.details.manifests import Place
from kubeproof.conformance.run.gaps import GapKind
from kubeproof.conformance.run.properties import format_property_counts, list_checked, list_unchecked
from kubeproof.conformance.run.verdict import Result, Verdict

SCHEMA = "https://docs.oasis-open.org/sarif/sarif/v2.1.0/errata01/os/schemas/sarif-schema-2.1.0.json"
LEVELS = {Verdict.VIOLATED: "error", Verdict.INVALID: "error", Verdict.UNKNOWN: "warning"}
_TEXTS = {
    Verdict.VIOLATED: ("{} is violated", "Run the same kubeproof command with --report FILE for the events that led to it."),
    Verdict.INVALID: ("The input cannot be checked", "Correct the file, line and field that the message names."),
    Verdict.UNKNOWN: ("{} was not checked", "Raise the limit, or supply the data, that the message names."),
}
_INTERRUPTIONS = GapKind.LIMIT, GapKind.FAILED_WORK, GapKind.INTERNAL_ERROR
"""After one of these, a finding that the file lacks may still exist."""
_WARNING_RULE: dict[str, object] = {
    "id": "manifests/warning",
    "shortDescription": {"text": "A change may need a second look"},
    "fullDescription": {"text": "A change takes something away, or relies on something that the manifests lack."},
    "help": {"text": "It fails no check. `accept` silences it, and `forbid` makes it block."},
}


def write_sarif(file: BinaryIO, presenters: Sequence[AnyPresenter]) -> None:
    """Write the results that do not hold. The run's property bag says for every subject which properties were checked."""
    from importlib.metadata import version  # slow to import, and all commands import this module

    failed = collect_annotations(presenters)
    rules = [*{_make_rule_id(finding.presenter.result): _describe_rule(finding.presenter) for finding in failed}.values()]
    hazards = [(presenter, hazard) for presenter in presenters for hazard in presenter.hazards]
    rules += {hazard.id: _describe_hazard_rule(hazard) for _, hazard in hazards}.values()
    warnings = [*starmap(_describe_warning, collect_warnings(presenters).items())]
    if warnings:
        rules.append(_WARNING_RULE)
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
        "results": [*map(_describe_finding, failed), *starmap(_describe_hazard, hazards), *warnings],
        "properties": {"subjects": subjects},
    }
    if any(gap.kind in _INTERRUPTIONS for presenter in presenters for gap in presenter.result.gaps):
        run["invocations"] = [{"executionSuccessful": False}]
    file.write(json.dumps({"$schema": SCHEMA, "version": "2.1.0", "runs": [run]}, indent=2).encode())


def _make_rule_id(result: Result) -> str:
    return f"{result.kind}/{result.property or result.verdict.value}"


def _describe_rule(presenter: AnyPresenter) -> dict[str, object]:
    """Return a rule with the three texts that GitHub's code scanning requires."""
    result = presenter.result
    title, advice = _TEXTS[presenter.ci_verdict]
    short = title.format(result.property or "A property")
    texts = {"shortDescription": short, "fullDescription": f"{short} in a kubeproof {result.kind}.", "help": advice}
    return {"id": _make_rule_id(result), **{name: {"text": text} for name, text in texts.items()}}


def _describe_finding(finding: Annotation) -> dict[str, object]:
    presenter = finding.presenter
    result = presenter.result
    path, line = locate_finding(presenter, finding.place)
    location = {"artifactLocation": {"uri": _make_uri(path)}, "region": {"startLine": line}}
    what = f"{presenter.title}: {result.message or result.property or result.verdict.value}"
    if counts := format_property_counts(result):
        what += f" ({counts})"
    return {
        "ruleId": _make_rule_id(result),
        "level": LEVELS[presenter.ci_verdict],
        "message": {"text": "\n".join([what, *finding.story])},
        "locations": [{"physicalLocation": location}],
    }


def _describe_warning(place: Place, presenter: AnyPresenter) -> dict[str, object]:
    path, line = locate_finding(presenter, place)
    return {
        "ruleId": _WARNING_RULE["id"],
        "level": "warning",
        "message": {"text": place.what},
        "locations": [{"physicalLocation": {"artifactLocation": {"uri": _make_uri(path)}, "region": {"startLine": line}}}],
    }


def _describe_hazard_rule(hazard: ExploredHazard) -> dict[str, object]:
    advice = f"Prevented by: {hazard.prevention or 'not known'}. --forbid {hazard.id} makes it a violation."
    texts = {"shortDescription": f"{hazard.id} is reachable", "fullDescription": hazard.sentence, "help": advice}
    return {"id": f"hazard/{hazard.id}", **{name: {"text": text} for name, text in texts.items()}}


def _describe_hazard(presenter: AnyPresenter, hazard: ExploredHazard) -> dict[str, object]:
    """Return a warning at the user's scenario file, or else at the last step in the hazard's Run."""
    path, line = locate_finding(presenter)
    if hazard.run and not os.path.isfile(path):
        path = hazard.run
        line = hazard.line or 1
    return {
        "ruleId": f"hazard/{hazard.id}",
        "level": "warning",
        "message": {"text": "\n".join([f"{presenter.result.subject}: {hazard.sentence}", *explain_hazard(hazard)])},
        "locations": [{"physicalLocation": {"artifactLocation": {"uri": _make_uri(path)}, "region": {"startLine": line}}}],
    }


def _make_uri(path: str) -> str:
    """Return a path as a URI reference (SARIF 2.1.0, section 3.10.1)."""
    shown = Path(relate_to_root(path))
    return shown.as_uri() if shown.is_absolute() else quote(os.fsencode(shown))
