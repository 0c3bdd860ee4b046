"""Detects diverged members of a real etcd cluster, from the output of `etcdctl endpoint status` and `hashkv` with `-w json`.

`kubeproof check` requires that members with the same applied index have the same revision, and that members with the same
revision and compaction have the same hash. etcdctl queries one member after the other, so only those that were at the same
point can be compared (etcd#19701). A member that has diverged may never be, so a pass needs a comparison of each.
"""

import json
import re
from collections import Counter, defaultdict
from collections.abc import Hashable, Iterator, Mapping, Sequence
from itertools import chain, starmap
from typing import Any, NamedTuple

import msgspec
from msgspec import Struct, field

from kubeproof.conformance.run.reading.event_lines import skip_line
from kubeproof.conformance.run.reading.format import CheckedTrace, Recording, TraceFinding
from kubeproof.conformance.run.reading.key_scanner import KeyScanner, Schema
from kubeproof.conformance.run.reading.ndjson import explain_validation_error
from kubeproof.conformance.run.reading.signatures import Signature
from kubeproof.conformance.run.results.decision import Account
from kubeproof.conformance.run.results.demands import Demand, DemandKind
from kubeproof.conformance.run.results.details.evidence import Evidence
from kubeproof.conformance.run.results.findings import Finding
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.text.english import shortened

SAME_REVISION = "same_revision"
SAME_HASH = "same_hash"
LACKING = {
    SAME_REVISION: "no two members with the same applied index in the output of etcdctl endpoint status",
    SAME_HASH: "no two members with the same revision and compaction in the output of etcdctl endpoint hashkv",
}
_NO_INDEX = "an unknown applied index"
_VALUE = re.compile(r"(?:^|(?<=[\]}]))[ \t]*(?=\{|\[\s*\{)", re.MULTILINE)
"""Where a JSON value starts. Other lines are etcdctl's complaints about unreachable members, or come from a shell or a script."""
_OF_OTHER_OUTPUT = frozenset({"level", "members", "alarms", "health"})
"""These keys mark etcdctl's own log, `member list`, `alarm list` and `endpoint health`, which have nothing to compare."""
_UNREACHABLE = re.compile(r"^Failed to get the (?:status|hash) of endpoint (\S+)", re.MULTILINE)
_SIGNATURE = Signature(("Endpoint", "header"), others=("revision", "hash", "compact_revision", "raftAppliedIndex"))


class _Header(Struct):
    revision: int
    cluster_id: int | str = 0
    member_id: int | str = 0


class _Status(Struct):
    header: _Header
    applied: int = field(name="raftAppliedIndex", default=0)


class _Hash(Struct):
    header: _Header
    hash: int | None = None
    compact_revision: int = 0
    hash_revision: int = 0


class _Item(Struct, rename={"endpoint": "Endpoint", "status": "Status", "hash": "HashKV"}):
    endpoint: str
    status: _Status | None = None
    hash: _Hash | None = None


_SCHEMA = Schema(_Item, others=("raft_term", "raftIndex", "raftTerm", "leader", "dbSize", "dbSizeInUse", "dbSizeQuota"))


class _Observation(NamedTuple):
    """What a member has at a `point` of its history. All members must have the same `value` there."""

    promise: str
    cluster: int | str
    endpoint: str
    member: str
    """The first endpoint at which it has responded."""
    point: str
    value: str
    evidence: Evidence
    sample: int = 0
    """Only observations with the same number are compared."""


def compare_members(recordings: Sequence[Recording]) -> CheckedTrace:
    """Compare the members of each cluster, as if all samples were in one file. Raises InvalidInput."""
    texts = {path: b"".join(blocks).decode(errors="replace") for path, blocks in recordings}
    observations = [*_read_observations(texts)]
    has_several_clusters = len({observation.cluster for observation in observations}) > 1
    subjects = {each: _demand_comparison(each, names_cluster=has_several_clusters) for each in observations}
    groups: defaultdict[Hashable, list[_Observation]] = defaultdict(list)
    for observation in observations:
        groups[observation.promise, observation.cluster, observation.point, observation.sample].append(observation)
    account = Account(demands=[*subjects.values(), *_demand_responses("\n".join(texts.values()), observations)])
    uncompared = dict.fromkeys((observation.promise, observation.member) for observation in observations)
    for first, *others in groups.values():
        if any(observation.member != first.member for observation in others):
            account.checked.append(first.promise)
            for observation in (first, *others):
                uncompared.pop((observation.promise, observation.member), None)
                account.used.add(subjects[observation])
        if any(observation.value != first.value for observation in others):
            account.findings.append(_describe_divergence([first, *others]))
    names = dict.fromkeys(member for guarantee, member in uncompared if guarantee in account.checked)
    remark = shortened(f"not compared with another member: {', '.join(names)}") if names else ""
    account.outside = {name: lacking for name, lacking in LACKING.items() if name not in account.checked}
    for guarantee, member in uncompared:  # A comparison of its revision says nothing about its hash.
        account.outside.setdefault(guarantee, shortened(f"{member} was not compared with another member"))
    return CheckedTrace(len(observations), account, remarks=[remark])


def _demand_comparison(observation: _Observation, *, names_cluster: bool) -> Demand:
    name = shortened(f"{observation.member} of cluster {observation.cluster}" if names_cluster else observation.member)
    if observation.point == _NO_INDEX:
        fix = "take samples with `etcdctl endpoint hashkv` instead, since only etcd 3.4 and later report it"
        return Demand(DemandKind.PROCESS, name, f"{name} has not reported its applied index", fix)
    problem = f"{name} was never at the same point as another member"
    return Demand(DemandKind.PROCESS, name, problem, "append more samples of all members to the file")


def _demand_responses(text: str, observations: Sequence[_Observation]) -> Iterator[Demand]:
    """Yield the members that etcdctl has never reached."""
    reached = {observation.endpoint for observation in observations}
    for endpoint in _UNREACHABLE.findall(text):
        if endpoint not in reached:
            name = shortened(endpoint)
            yield Demand(DemandKind.PROCESS, name, f"etcdctl has not reached {name}", "append a sample when it responds again")


def _describe_divergence(group: list[_Observation]) -> TraceFinding:
    """Return the violation for a group that disagrees. It starts with the member whose value is the rarest."""
    counts = Counter(observation.value for observation in group)
    ordered = sorted(group, key=lambda observation: counts[observation.value])
    odd = ordered[0]
    usual = next(observation for observation in reversed(ordered) if observation.value != ordered[0].value)
    reason = f"members have diverged: at {odd.point}, {odd.member} has {odd.value}, but {usual.member} has {usual.value}"
    return Finding(odd.promise, reason, objects=(odd.member,), evidence=[observation.evidence for observation in ordered])


def _read_observations(texts: Mapping[str, str]) -> Iterator[_Observation]:
    names: dict[Hashable, str] = {}
    hashed: Counter[str] = Counter()
    for number, (path, line, item) in enumerate(chain.from_iterable(starmap(_parse_items, texts.items()))):
        response = item.status or item.hash
        if response is None:
            raise InvalidInput(path, line, "expected Status or HashKV with each Endpoint, got neither")
        header = response.header
        member = names.setdefault((header.cluster_id, header.member_id or item.endpoint), item.endpoint)
        if isinstance(response, _Status):
            guarantee = SAME_REVISION
            point = f"applied index {response.applied}" if response.applied else _NO_INDEX
            value = f"revision {header.revision}"
            sample = 0 if response.applied else number
        elif response.hash is None:
            raise InvalidInput(path, line, "HashKV.hash: expected a number, got none")
        else:
            # Older servers do not say which revision they have hashed, and each call of etcdctl may have another --rev.
            hashed[member] += 1
            point = f"revision {response.hash_revision or header.revision} (compacted at {max(0, response.compact_revision)})"
            guarantee = SAME_HASH
            value = f"hash {response.hash}"
            sample = 0 if response.hash_revision else hashed[member]
        evidence = Evidence(path, line, shortened(f"{member} has {value} at {point}"))
        yield _Observation(guarantee, header.cluster_id, item.endpoint, member, point, value, evidence, sample)


def _parse_items(path: str, text: str) -> Iterator[tuple[str, int, _Item]]:
    """Yield the items of all JSON arrays and objects, each with its file and the line on which its value starts."""
    decode = json.JSONDecoder().raw_decode
    at = 0
    line = 1
    while found := _VALUE.search(text, at):
        _skip_text(path, line, text[at : found.end()])
        line += text.count("\n", at, found.end())
        try:
            value, at = decode(text, found.end())
            items: list[Any] = value if isinstance(value, list) else [value]
            if all(isinstance(item, dict) and not _OF_OTHER_OUTPUT.isdisjoint(item) for item in items):
                items = []
                _skip_text(path, line, text[found.end() : at])
            KeyScanner(_SCHEMA).scan_records(path, [(line, item) for item in items])
            for item in items:
                yield path, line, msgspec.convert(item, _Item, strict=False)
        except json.JSONDecodeError as error:
            # The decoder notices a truncated line only at the start of the next.
            last_read = text[: error.pos].rstrip().count("\n") + 1
            raise InvalidInput(path, last_read, f"expected the JSON of etcdctl endpoint: {error.msg}") from error
        except msgspec.ValidationError as error:
            raise InvalidInput(path, line, explain_validation_error(str(error), _Item)) from error
        except (ValueError, RecursionError) as error:
            raise InvalidInput(path, line, f"expected the JSON of etcdctl endpoint: {error}") from error
        line += text.count("\n", found.end(), at)
    _skip_text(path, line, text[at:])


def _skip_text(path: str, first: int, text: str) -> None:
    for number, line in enumerate(text.encode().split(b"\n"), first):
        skip_line(path, number, line, _SIGNATURE)
