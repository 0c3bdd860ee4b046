"""Prints failures as annotations of GitHub Actions, so that they appear at their lines in a pull request.

An annotation is a line such as `::error file=app.yaml,line=7::message` in the job's log. They are printed if GITHUB_ACTIONS is
true, on stderr, where they do not mix with `--json`.
"""

from kubeproof.conformance.cli.alerts import list_alerts
from kubeproof.conformance.cli.repository import relate_to_root
from kubeproof.conformance.report.headings import Heading
from kubeproof.conformance.report.presenter import AnyPresenter
from kubeproof.conformance.run.text.terminal import escape, get_unescaped_stderr

ESCAPED = {"%": "%25", "\r": "%0D", "\n": "%0A"}
ESCAPED_IN_PROPERTIES = {**ESCAPED, ":": "%3A", ",": "%2C"}


def annotate(*presenters: AnyPresenter) -> None:
    """Print an annotation for each cause of a failure, and for each warning. A hazard would mark every pull request."""
    for alert in list_alerts(presenters):
        if alert.problem.heading is not Heading.HAZARD:
            title = ": ".join(filter(None, (alert.category, ", ".join(alert.problem.ids))))
            _print_command(alert.level, *alert.locate(), title, alert.format_message())


def _print_command(level: str, path: str, line: int, title: str, text: str) -> None:
    properties = {"file": relate_to_root(path), "line": str(line), "title": title}
    shown = ",".join(f"{name}={_percent_encode(value, ESCAPED_IN_PROPERTIES)}" for name, value in properties.items())
    command = escape(f"{level} {shown}::{_percent_encode(text, ESCAPED)}")
    print(f"::{command}", file=get_unescaped_stderr(), flush=True)


def _percent_encode(text: str, escaped: dict[str, str]) -> str:
    return "".join(escaped.get(character, character) for character in text)
