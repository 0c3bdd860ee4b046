"""The kinds of file that kubeproof writes, and those that users have, each with the start by which it is recognised.

The patterns stay uncompiled, since most runs have no earlier file to look at.
"""

import re
from typing import NamedTuple

_NOTHING = rb"(?!)"
_TITLE = rb"kubeproof( FAILED| passed|: )"
"""The last form is that of files which an earlier version has left."""
_XML_PROLOG = rb"(\s*<(\?|!--)[^>]*>)*\s*"
_HTML = rb"(?i:\s*<(!doctype html|html))"
_RUN = rb'\{\s*"kubeproof":\s*"run"'
_ITF = rb'\{\s*"#meta":'


class OutputKind(NamedTuple):
    """What an option writes."""

    noun: str
    start: bytes
    """The start of an earlier output. For a format that nobody writes by hand, it may be that of another tool."""
    suffixes: tuple[str, ...] = ()
    """A file with one of these is taken for that kind, unless its content is evidently something else."""
    related: bytes = _NOTHING
    """The start of other files in the same format, which may be earlier outputs or a user's work."""


JUNIT = OutputKind("JUnit XML", _XML_PROLOG + rb"<testsuites?\b", (".xml", ".junit"))
SARIF = OutputKind(
    "SARIF", rb'\s*\{\s*("[^"]*"\s*:\s*"[^"]*"\s*,\s*)*("\$schema"\s*:\s*"[^"]*sarif|"runs"\s*:\s*\[)', (".sarif", ".json")
)
PAGE = OutputKind("an HTML report", rb"<!doctype html>(\s*<[^>]*>)*?\s*<title>" + _TITLE, (".html", ".htm"), _HTML)
SUMMARY = OutputKind("a summary", rb"### " + _TITLE, (".md", ".markdown"), rb"#{2,6} (?!.*\n[\w-]+:\s)")
DIFF = OutputKind("a diff", rb"diff --git ", (".diff", ".patch"), rb"--- .*\n\+\+\+ ")
EXPORT = OutputKind("an exported trace", _ITF + rb"|\(\?<host>", (".json", ".shiviz"))
RUN = OutputKind("a Run", _RUN, (".ndjson", ".jsonl"))
SIMULATION = OutputKind(
    "a simulated trace",
    _RUN + rb'[^{]*"source":"kubeproof simulate|\{"(sorts|initial)": |\{\}\n\{|' + _ITF,
    (*RUN.suffixes, ".json"),
    _RUN,
)
ETCD_TRACE = OutputKind("a trace of etcd", _RUN + rb'|\{"meta":\s*\{"server":', RUN.suffixes)
RESPONSES = OutputKind(
    "a trace of responses", rb'(?=\{.*"format":\s*"kubernetes-answers")(.*"kubernetes":\s*"|(?s:.*)"code":\s*\d)', RUN.suffixes
)
"""A script of requests has the same header, but neither the server's version nor responses."""
WATCHES = OutputKind("a trace of watches", rb'\{"kind":"\w+","stream":', RUN.suffixes)
TLA = OutputKind(
    "TLA+ that kubeproof has written",
    rb"---- MODULE \w+ ----\n(\\\* .*\n)*EXTENDS FiniteSets, Integers, TLC\n|\\\* A small instance of ",
)
MARK = "# Written by kubeproof.\n"
"""The first line of plans, timelines and logs, which nothing else identifies."""
LOG = OutputKind("a log that kubeproof has saved", re.escape(MARK.encode()))
PLAN = OutputKind("a generated plan", rb"replaces:.*\n(- .*\n)*nodes: \d+\nsetup:")
ACCEPTED = OutputKind("accepted differences", b"")
"""Its reader rejects any other content."""
KUBECONFIG_MARK = "# Written by kubeproof serve\n"
KUBECONFIG = OutputKind("a kubeconfig that kubeproof serve has written", re.escape(KUBECONFIG_MARK.encode()))

_OTHERS = (
    ("binary data", rb"(?s)\x1f\x8b|.*\x00"),
    ("a key or a token", rb"(?s)eyJ|.*-----BEGIN "),
    ("a script", rb"#!"),
    ("an HTML page", _HTML),
    ("XML", rb"\s*<[?!\w]"),
    ("TOML", rb"(?m)(\s*#.*\n)*\s*(\[\[?[\w.-]+\]\]?\s*$|[\w.-]+ *=|\".*\" *=)"),
    ("JSON", rb'\s*(\{\s*"|\[\s*[{"])'),
    ("a log", rb"[IWEF]\d{4} |\[?\d{4}[-/]\d\d[-/]\d\d"),
    ("YAML", rb"(\s*#.*\n)*\s*(---|%YAML|\{\{|(- +|\{ *)?[\w./-]+:(\s|$))"),
    ("a document", rb"# "),
)


def name_content(start: bytes) -> str | None:
    """Return what a file with this start evidently is. Most prose and source code is not recognised."""
    outputs = [(kind.noun, kind.start) for kind in (JUNIT, SARIF, PAGE, SUMMARY, DIFF, RUN, ETCD_TRACE, RESPONSES, WATCHES)]
    return next((noun for noun, pattern in (*outputs, *_OTHERS) if re.match(pattern, start)), None)
