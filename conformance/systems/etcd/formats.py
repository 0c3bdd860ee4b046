"""The formats of etcd data that `kubeproof check` accepts, each with its recognizer and its checker.

These are Runs of `kubeproof record etcd`, report folders of etcd's robustness tests, and the JSON output of etcdctl. Two near
misses are recognized only to explain what is needed instead. The checkers are imported on demand, so that recognizing a file
does not load them all.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from pathlib import Path

from kubeproof.conformance.run.collector import without_collector
from kubeproof.conformance.run.format import FolderFormat, Judged, WholeFormat
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.run import run_format
from kubeproof.conformance.run.verdict import InvalidInput


def _is_report(folder: Path, _: Limits) -> bool:
    return any(folder.glob("client-*/operations.json*"))


def _judge_report(folder: Path, limits: Limits) -> Judged:
    from kubeproof.conformance.systems.etcd.histories.judge import judge
    from kubeproof.conformance.systems.etcd.histories.long import judge_long
    from kubeproof.conformance.systems.etcd.histories.report import read_report, report_files

    with without_collector():
        judged = judge_long(folder, limits) or judge(read_report(folder, limits), limits)
    return judged._replace(files=[*map(str, report_files(folder))])


def _judge_run(path: str, blocks: Iterator[bytes], limits: Limits) -> Judged:
    from kubeproof.conformance.systems.etcd.histories.judge import judge
    from kubeproof.conformance.systems.etcd.histories.run import read_run

    with without_collector():
        return judge(read_run(path, blocks), limits)


def _is_answer(line: bytes) -> bool:
    # etcdctl writes "Header" in the responses of watches, and "header" in all others.
    return b'"cluster_id"' in line and b'eader":{' in line.replace(b" ", b"")


def _judge_answers(path: str, blocks: Iterator[bytes], limits: Limits) -> Judged:
    from kubeproof.conformance.systems.etcd.histories.etcdctl import read_answers
    from kubeproof.conformance.systems.etcd.histories.judge import judge

    return judge(read_answers(path, blocks), limits)


_ENDPOINT = re.compile(rb'[\s\[{]*"Endpoint"\s*:')
_TABLE = re.compile(rb"\|\s+ENDPOINT\s+\|")


def _judge_members(path: str, blocks: Iterator[bytes], _limits: Limits) -> Judged:
    from kubeproof.conformance.systems.etcd.members import judge_members

    return judge_members(path, blocks)


def _reject_table(path: str, _blocks: Iterator[bytes], _limits: Limits) -> Judged:
    raise InvalidInput(path, 1, "expected the output of etcdctl endpoint with -w json, got a table, which has no revisions")


def _is_operation(line: bytes) -> bool:
    return line.lstrip(b"{ ").startswith(b'"ClientId":')


def _reject_operations(path: str, _blocks: Iterator[bytes], _limits: Limits) -> Judged:
    """Reject a single file of a report: the revisions in its responses depend on the requests of the other clients."""
    raise InvalidInput(path, 1, "expected the folder of the report, which has the operations of all clients, got those of one")


FORMATS = (
    WholeFormat("etcd-report", _is_operation, _reject_operations, '"ClientId" (a part of a report, which is a folder)'),
    WholeFormat("etcdctl", lambda line: bool(_ENDPOINT.match(line)), _judge_members, '"Endpoint" (etcdctl endpoint -w json)'),
    WholeFormat("etcdctl", lambda line: bool(_TABLE.match(line)), _reject_table, '"Endpoint" (etcdctl endpoint -w json)'),
    WholeFormat("etcdctl", _is_answer, _judge_answers, '"cluster_id" (output of etcdctl -w json)'),
    run_format("etcd", _judge_run),
    FolderFormat("etcd-report", _is_report, _judge_report, "client-*/operations.json (a report of etcd's robustness tests)"),
)
