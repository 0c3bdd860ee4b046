"""The formats of etcd data that `kubeproof check` accepts, each with its recognizer and its checker.

These are Runs of `kubeproof record etcd`, report folders of etcd's robustness tests, and the JSON output of etcdctl. Two near
misses are recognized only to explain what is needed instead. The checkers are imported on demand, so that recognizing a file
does not load them all.
"""

import re
from collections.abc import Iterator, Sequence
from functools import partial
from pathlib import Path

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.process.collector import pause_collector
from kubeproof.conformance.run.reading.event_lines import extract_whole_events, find_wrapped_event
from kubeproof.conformance.run.reading.folders import find_paths
from kubeproof.conformance.run.reading.format import CheckedTrace, FolderFormat, Recording, WholeFormat
from kubeproof.conformance.run.reading.signatures import Signature
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.run import make_run_format


def _is_report(folder: Path, _: Limits) -> bool:
    return any(find_paths(folder, "client-*/operations.json*"))


def _check_report(folder: Path, limits: Limits) -> CheckedTrace:
    from kubeproof.conformance.systems.etcd.histories.judge import judge
    from kubeproof.conformance.systems.etcd.histories.long import check_long_report
    from kubeproof.conformance.systems.etcd.histories.report import list_report_files, read_report

    with pause_collector():
        judged = check_long_report(folder, limits) or judge(read_report(folder, limits), limits)
    return judged._replace(files=[*map(str, list_report_files(folder))])


def _check_run(path: str, blocks: Iterator[bytes], limits: Limits) -> CheckedTrace:
    from kubeproof.conformance.systems.etcd.histories.judge import judge
    from kubeproof.conformance.systems.etcd.histories.run import read_run

    with pause_collector():
        recording = read_run(path, blocks)
        judged = judge(recording, limits)
    judged.details.contents = recording.describe_contents()
    return judged


_RESPONSE = Signature(("header", "revision"), ("Header", "revision"), ("result", "header", "revision"))


def _is_response(line: bytes) -> bool:
    if b"cluster_id" not in line:
        return False
    line = find_wrapped_event(line, _RESPONSE) or line
    # etcdctl writes "Header" in the responses of watches, and "header" in all others.
    return b'"cluster_id"' in line and b'eader":{' in line.replace(b" ", b"")


def _check_responses(path: str, blocks: Iterator[bytes], limits: Limits) -> CheckedTrace:
    from kubeproof.conformance.systems.etcd.histories.etcdctl import read_etcdctl_output
    from kubeproof.conformance.systems.etcd.histories.judge import judge

    return judge(read_etcdctl_output(path, extract_whole_events(path, blocks, _RESPONSE)), limits)


_ENDPOINT = re.compile(rb'[\s\[{]*"Endpoint"\s*:|\[\{.{0,200}"(Status|HashKV)": ?\{"header"')
_AFTER_LIST = re.compile(rb'\{"header":\{[^{}]*\},"(members|alarms)":.*^\[\{"Endpoint":', re.DOTALL | re.MULTILINE)
"""A script may list the members or the alarms before it takes a sample."""
_TABLE = re.compile(rb"\|\s+ENDPOINT\s+\|")


def _merge_members(recordings: Sequence[Recording], _limits: Limits) -> CheckedTrace:
    from kubeproof.conformance.systems.etcd.members import compare_members

    return compare_members(recordings)


def _check_members(path: str, blocks: Iterator[bytes], limits: Limits) -> CheckedTrace:
    return _merge_members([Recording(path, blocks)], limits)


def _reject_table(path: str, _blocks: Iterator[bytes], _limits: Limits) -> CheckedTrace:
    raise InvalidInput(path, 1, "expected the output of etcdctl endpoint with -w json, got a table, which has no revisions")


def _is_operation(line: bytes) -> bool:
    return line.lstrip(b"{ ").startswith(b'"ClientId":')


def _reject_operations(path: str, _blocks: Iterator[bytes], _limits: Limits) -> CheckedTrace:
    """Reject a single file of a report: the revisions in its responses depend on the requests of the other clients."""
    raise InvalidInput(path, 1, "expected the folder of the report, which has the operations of all clients, got those of one")


_make_etcdctl_format = partial(
    WholeFormat,
    "etcdctl",
    marks=(b'"cluster_id"', b'"Endpoint"'),
    certain_start=rb'"[Hh]eader": ?\{[^{}]*"revision"',
    resembles_dumps=True,
)
FORMATS = (
    WholeFormat(
        "etcd-report",
        _is_operation,
        _reject_operations,
        '"ClientId" (a part of a report, which is a folder)',
        marks=(b'{"ClientId":',),
    ),
    _make_etcdctl_format(
        lambda line: bool(_ENDPOINT.match(line)),
        _check_members,
        '"Endpoint" (etcdctl endpoint -w json)',
        recognises_start=lambda start: bool(_AFTER_LIST.match(start)),
        merge=_merge_members,
    ),
    _make_etcdctl_format(lambda line: bool(_TABLE.match(line)), _reject_table, '"Endpoint" (etcdctl endpoint -w json)'),
    _make_etcdctl_format(_is_response, _check_responses, '"cluster_id" (output of etcdctl -w json)'),
    make_run_format("etcd", _check_run),
    FolderFormat("etcd-report", _is_report, _check_report, "client-*/operations.json (a report of etcd's robustness tests)"),
)
