"""Prints failures as annotations of GitHub Actions, so that they appear at their lines in a pull request.

An annotation is a line such as `::error file=app.yaml,line=7::message` in the job's log. They are printed if GITHUB_ACTIONS is
true, on stderr, where they do not mix with `--json`.
"""

from __future__ import annotations

from kubeproof.conformance.cli.repository import locate_finding, relate_to_root
from kubeproof.conformance.cli.sarif import LEVELS
from kubeproof.conformance.report.annotations import collect_annotations, collect_warnings
from kubeproof.conformance.report.presenter import AnyPresenter
from kubeproof.conformance.run.terminal import escape, get_unescaped_stderr

ESCAPED = {"%": "%25", "\r": "%0D", "\n": "%0A"}
ESCAPED_IN_PROPERTIES = {**ESCAPED, ":": "%3A", ",": "%2C"}


def annotate(*presenters: AnyPresenter) -> None:
    """Print an annotation for each finding of the results that do not hold, and for each warning."""
    for presenter, place, story, events in collect_annotations(presenters):
        finding = presenter.result
        title = ": ".join(text for text in (finding.verdict.value, finding.property) if text)
        event = f" on {', '.join(events)}" if events else ""
        text = "\n".join([finding.message or finding.subject, *story])
        _print_command(LEVELS[presenter.ci_verdict], *locate_finding(presenter, place), title + event, text)
    for place, presenter in collect_warnings(presenters).items():
        _print_command("warning", *locate_finding(presenter, place), "warning", place.what)


def _print_command(level: str, path: str, line: int, title: str, text: str) -> None:
    properties = {"file": relate_to_root(path), "line": str(line), "title": title}
    shown = ",".join(f"{name}={_percent_encode(value, ESCAPED_IN_PROPERTIES)}" for name, value in properties.items())
    command = escape(f"{level} {shown}::{_percent_encode(text, ESCAPED)}")
    print(f"::{command}", file=get_unescaped_stderr(), flush=True)


def _percent_encode(text: str, escaped: dict[str, str]) -> str:
    return "".join(escaped.get(character, character) for character in text)
