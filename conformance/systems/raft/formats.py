"""The three file formats of Raft traces that `kubeproof check` accepts: how each is recognised, read and checked.

- `raft` is a Run, kubeproof's own format. It is checked by `trace/` (etcd's rules) or by `paper/` (only the Raft paper's).
- `etcd-raft` is the trace that etcd-io/raft writes itself. It is checked by `trace/`.
- `raft-facts` has the state changes that the hooks of any library print. It is checked by `facts/`.

A checker is imported only when a file needs it.
"""

import re
from collections.abc import Iterator, Sequence
from functools import partial
from itertools import combinations
from typing import Literal

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.format import CheckedTrace, Checker, Format, Link, OpenedTrace, Reader, Recording
from kubeproof.conformance.run.reading.unread import Shape, get_unread_keys
from kubeproof.conformance.run.results.details.check import CheckDetails
from kubeproof.conformance.run.results.details.evidence import Citation
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.run import RunReader, make_run_format
from kubeproof.conformance.systems.raft.signatures import (
    ETCD_RAFT_SIGNATURE,
    FACT_SIGNATURE,
    is_etcd_raft_line,
    is_raft_facts_line,
)

RULES = ("raft", "etcd")
"""The rule sets for a Run: only the Raft paper and thesis, or also the particular behaviour of etcd-io/raft."""
_NAME = re.compile(rb'"[^"]*"|\d+')
_NODE = re.compile(rb'"node"\s*:\s*(%s)' % _NAME.pattern)
_VOTERS = re.compile(rb'"voters"\s*:\s*\[((?:%s|[\s,])*+)' % _NAME.pattern)
_ROTATION = re.compile(r"(\.log[.-][\d-]+|-\d{4}-\d\d-\d\dT[\d.-]+\.log)(\.gz)?$")
"""How the name of a log ends once logrotate or lumberjack has rotated it."""
_OPTIONS = Shape("'options'", {"rules": Literal["raft", "etcd"], "disable_conf_change_validation": None})


def open_run(path: str, blocks: Iterator[bytes], _limits: Limits, rules: str | None = None) -> tuple[Reader, Checker]:
    """Open a Run with the requested rules, or else those of its header. By default only the reference must follow etcd's."""
    from kubeproof.conformance.systems.raft.trace import RaftChecker, raft_events

    run = RunReader[raft_events.Event](path, raft_events.Event, blocks)
    header = run.header
    get_unread_keys().note(path, 1, header.options, _OPTIONS)
    rules = rules or header.options.get("rules", "etcd" if header.source.startswith("kubeproof ") else "raft")
    if rules not in RULES:
        raise InvalidInput(path, 1, f"options.rules: expected {' or '.join(RULES)}, got {rules!r}")
    if rules == "etcd":
        return run, RaftChecker(header.options)
    from kubeproof.conformance.systems.raft.paper import RunChecker

    return run, RunChecker(header.options)


def _open_trace(path: str, blocks: Iterator[bytes], _limits: Limits) -> tuple[Reader, Checker]:
    from kubeproof.conformance.systems.raft.trace import RaftChecker
    from kubeproof.conformance.systems.raft.trace.etcd_raft import EtcdRaftReader

    reader = EtcdRaftReader(path, blocks)
    return reader, RaftChecker(review=reader.times.review)


def _make_certain_checker() -> Checker:
    from kubeproof.conformance.systems.raft.trace.certain import CertainChecker

    return CertainChecker()


def _merge_traces(recordings: Sequence[Recording], _limits: Limits) -> OpenedTrace:
    from kubeproof.conformance.systems.raft.trace.merge import open_merged

    return open_merged(recordings)


def _check_facts(
    recordings: Sequence[Recording], limits: Limits, clock_skew: float | None = None, *, merges: bool = True
) -> CheckedTrace:
    from kubeproof.conformance.systems.raft.facts.judge import judge

    trace = judge(recordings, limits, merges=merges, clock_skew=clock_skew)
    return trace._replace(details=trace.details | CheckDetails(citation=Citation.TRACE_ORDER)) if trace.findings else trace


def _open_facts(path: str, blocks: Iterator[bytes], limits: Limits) -> CheckedTrace:
    return _check_facts([Recording(path, blocks)], limits, merges=False)


def _relate_facts(recordings: Sequence[Recording], _limits: Limits) -> Iterator[Link]:
    """Yield the pairs of files that may be of one run, which no fact says.

    These are the parts of a rotated log, and files with different nodes, unless their voters show two clusters.
    """
    logs = [_ROTATION.sub(".log", path) for path, _ in recordings]
    names = [_read_names(blocks) for _, blocks in recordings]
    for (first, (one, voters)), (second, (other, other_voters)) in combinations(enumerate(names), 2):
        are_apart = (voters or other_voters) and (one | voters).isdisjoint(other | other_voters)
        are_peers = one and other and one.isdisjoint(other) and (len(one) == len(other) == 1 or not are_apart)
        if are_peers or (logs[first] == logs[second] and recordings[first].path != recordings[second].path):
            yield Link(first, second, is_certain=False)


def _read_names(blocks: Iterator[bytes]) -> tuple[set[bytes], set[bytes]]:
    """Return the nodes that have facts in a file, and the voters that these name."""
    nodes: set[bytes] = set()
    voters: set[bytes] = set()
    for block in blocks:
        nodes.update(_NODE.findall(block))
        voters.update(_NAME.findall(b",".join(_VOTERS.findall(block))))
    return {node.strip(b'"') for node in nodes}, {voter.strip(b'"') for voter in voters}


FORMATS = (
    make_run_format("raft", open_run)._replace(
        open_by_rules={name: partial(open_run, rules=name) for name in RULES}, make_certain_checker=_make_certain_checker
    ),
    Format(
        "etcd-raft",
        is_etcd_raft_line,
        _open_trace,
        '"tag":"trace" (a trace of etcd-io/raft)',
        ETCD_RAFT_SIGNATURE,
        merge=_merge_traces,
        make_certain_checker=_make_certain_checker,
        marks=(b'"trace"',),
    ),
    Format(
        "raft-facts",
        is_raft_facts_line,
        _open_facts,
        '"node" and "fact" (a fact of a Raft node)',
        FACT_SIGNATURE,
        merge=_check_facts,
        merge_with_skew=_check_facts,
        relate=_relate_facts,
        marks=(b'"fact"',),
    ),
)
