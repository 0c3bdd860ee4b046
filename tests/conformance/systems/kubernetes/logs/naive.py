"""Judges the logs of `cluster_logs` again, slowly: each property is a search through all lines, as its sentence reads."""

from collections.abc import Callable, Iterator
from datetime import datetime
from itertools import combinations, pairwise
from typing import Any, NamedTuple

from tests.conformance.systems.kubernetes.logs.cluster_logs import Logs

CLOCKS_S = 3


def seconds(text: str) -> float:
    return datetime.fromisoformat(text).timestamp()


class Change(NamedTuple):
    """A version of an object. Those that the audit log has come with a user and times."""

    version: int
    resource: str
    name: str
    uid: str
    spec: dict[str, Any]
    status: dict[str, Any]
    removed: bool
    user: str = ""
    sent: int = 0
    began: float = 0
    ended: float = 0

    @property
    def object(self) -> tuple[str, str]:
        return self.resource, self.name


def named(object_: Any) -> tuple[int, str, str]:
    metadata = object_["metadata"]
    name = f"{metadata.get('namespace', '')}/{metadata.get('name', '')}"
    return int(metadata["resourceVersion"]), name, metadata.get("uid", "")


def times(line: Any) -> tuple[float, float]:
    return seconds(line["requestReceivedTimestamp"]), seconds(line["stageTimestamp"])


def bound(logs: Logs) -> float:
    """By how much clocks may differ: more than usual if a write was answered before an earlier one had begun."""
    shown = [one.began - other.ended for one in writes(logs) for other in writes(logs) if one.version < other.version]
    return CLOCKS_S + (0 if revision_not_reused(logs) else max([0, *shown]))


def requests(logs: Logs, verb: str, resource: str = "") -> list[Any]:
    return [line for line in logs.audit if line["verb"] == verb and line["objectRef"]["resource"].startswith(resource)]


def bindings(logs: Logs) -> list[Any]:
    return [line for line in requests(logs, "create", "pods") if line["objectRef"].get("subresource") == "binding"]


def rejected(logs):
    return [line for line in logs.audit if line["responseStatus"]["code"] >= 400]


def writes(logs: Logs) -> list[Change]:
    """What the audit log has, without bindings."""
    found = []
    for line in logs.audit:
        if line["verb"] in ("get", "list") or line in bindings(logs) + rejected(logs):
            continue
        answer = line["responseObject"]
        version, name, uid = named(answer)
        state = answer.get("spec", {}), answer.get("status", {}), line["verb"] == "delete"
        sent = int(line["objectRef"].get("resourceVersion", 0))
        user = line["user"]["username"]
        found.append(Change(version, line["objectRef"]["resource"], name, uid, *state, user, sent, *times(line)))
    return found


def read(logs: Logs) -> list[tuple[tuple[str, str], int, float]]:
    """The objects that were read: each with its version, and when the read began."""
    found = []
    for line in requests(logs, "get"):
        version, name, _ = named(line["responseObject"])
        found.append(((line["objectRef"]["resource"], name), version, times(line)[0]))
    return found


def last_write_before(logs: Logs, line: Any) -> int:
    """The version of the last write that was answered before a request began."""
    return max([write.version for write in writes(logs) if write.ended <= times(line)[0]], default=0)


def stream_of(logs: Logs, stream: str) -> list[tuple[str, Change]]:
    """The lines of a stream, in its order: WATCH and BOOKMARK have only a version."""
    found = []
    for line in logs.watches:
        if line["stream"] == stream and line["kind"] in ("WATCH", "EVENT"):
            type_ = line.get("type", "WATCH")
            object_ = line.get("object", {"metadata": line})
            state = object_.get("spec", {}), object_.get("status", {}), type_ == "DELETED"
            version, name, uid = named(object_)
            found.append((type_, Change(version, stream.split("/")[1], name, uid, *state)))
    return found


def events(logs: Logs, stream: str) -> list[Change]:
    return [change for type_, change in stream_of(logs, stream) if type_ not in ("WATCH", "BOOKMARK")]


def shown(logs: Logs) -> list[Change]:
    return [change for stream in logs.streams() for change in events(logs, stream)]


def changes(logs: Logs) -> list[Change]:
    """All versions in their order, each as the first line shows it that has it."""
    by_version: dict[int, Change] = {}
    for change in [*writes(logs), *shown(logs)]:
        by_version.setdefault(change.version, change)
    return [by_version[version] for version in sorted(by_version)]


def steps(logs: Logs, resource: str) -> Iterator[tuple[Change, Change]]:
    """Each change of an object with the one before, unless it was removed in between."""
    everything = changes(logs)
    for name in {change.name for change in everything}:
        of_it = [change for change in everything if change.object == (resource, name)]
        yield from [(before, after) for before, after in pairwise(of_it) if not before.removed and not after.removed]


def last(changes: list[Change], before: int, object_: tuple[str, str]) -> Change | None:
    """The last state of an object before a version."""
    of_it = [change for change in changes if change.object == object_ and change.version < before]
    return max(of_it, key=lambda change: change.version, default=None)


def covering(logs: Logs, resource: str, version: int) -> list[str]:
    """The streams that have gone on behind a version, and so must have shown it."""
    streams = [stream for stream in logs.streams() if stream.endswith(f"/{resource}")]
    return [stream for stream in streams if 100 < version <= max(change.version for _, change in stream_of(logs, stream))]


# ---- versions and writes


def revision_unique(logs: Logs) -> bool:
    everything = {(change.version, change.object) for change in [*writes(logs), *shown(logs)]}
    written = {(write.object, write.version) for write in writes(logs) if write.removed}
    gets = [line["responseObject"] for line in requests(logs, "get")]
    contents = {str(each): each for each in gets + [line["responseObject"] for line in logs.audit if line["verb"] != "list"]}
    versions = [named(each)[:2] for each in contents.values() if "metadata" in each]
    everything |= {(version, object_) for object_, version, _ in read(logs)}
    is_read_deleted = any((object_, version) in written for object_, version, _ in read(logs))
    return len({version for version, _ in everything}) < len(everything) or len(set(versions)) < len(versions) or is_read_deleted


def revision_not_reused(logs: Logs) -> bool:
    return any(
        one.version == other.version
        and one.object != other.object
        and max(one.began - other.ended, other.began - one.ended) > CLOCKS_S
        for one, other in combinations(writes(logs), 2)
    )


def cas_no_lost_update(logs: Logs) -> bool:
    everything = [*writes(logs), *shown(logs)]
    for write in writes(logs):
        before = last(everything, write.version, write.object)
        if write.sent and before and not before.removed and write.sent < before.version:
            return True
    return False


def delete_hits_uid(logs: Logs) -> bool:
    deletions = requests(logs, "delete")
    return any(line["requestObject"]["preconditions"]["uid"] != named(line["responseObject"])[2] for line in deletions)


def list_consistent(logs: Logs) -> bool:
    differ = bound(logs)
    lists = [(int(line["responseObject"]["metadata"]["resourceVersion"]), times(line)[0]) for line in requests(logs, "list")]
    return any(version < write.version and began > write.ended + differ for version, began in lists for write in writes(logs))


def acknowledged_write_is_kept(logs: Logs) -> bool:
    """A later read shows an older state, or watches go on without the write and nothing else shows it."""
    seen, differ = {(change.object, change.version) for change in shown(logs)}, bound(logs)
    for write in writes(logs):
        reads = [(version, began) for object_, version, began in read(logs) if object_ == write.object]
        if any(version < write.version and began > write.ended + differ for version, began in reads):
            return True
        is_known = any(other.object == write.object and other.version > write.version <= other.sent for other in writes(logs))
        is_seen = is_known or (write.object, write.version) in seen or write.version in [version for version, _ in reads]
        if covering(logs, write.resource, write.version) and not is_seen:
            return True
    return False


# ---- watches


def in_streams(judge: Callable[[list[tuple[str, Change]], Change], bool]) -> Callable[[Logs], bool]:
    """Whether any event of any stream is wrong, given the lines before."""

    def violated(logs: Logs) -> bool:
        streams = [stream_of(logs, stream) for stream in logs.streams()]
        return any(
            judge(_of_same_watch(stream[:at]), change)
            for stream in streams
            for at, (type_, change) in enumerate(stream)
            if type_ not in ("WATCH", "BOOKMARK")
        )

    return violated


def _of_same_watch(lines: list[tuple[str, Change]]) -> list[tuple[str, Change]]:
    """Without those before a watch that has begun at an older version: it shows later changes again."""
    begins = [at for at, (type_, change) in enumerate(lines) if type_ == "WATCH" and change.version < _latest(lines[:at])]
    return lines[begins[-1] :] if begins else lines


def _latest(lines: list[tuple[str, Change]]) -> int:
    return max([change.version for _, change in lines], default=0)


def versions(before: list[tuple[str, Change]], *types: str) -> list[int]:
    return [change.version for type_, change in before if type_ in types]


CHANGED = "ADDED", "MODIFIED", "DELETED"


def _repeats(before: list[tuple[str, Change]], change: Change) -> bool:
    same = [earlier for type_, earlier in before if type_ in CHANGED and earlier.name == change.name]
    return bool(same) and same[-1].version == change.version


def _is_new(judge: Callable[[list[tuple[str, Change]], Change], bool]) -> Callable[[Logs], bool]:
    return in_streams(lambda before, change: not _repeats(before, change) and judge(before, change))


def _is_removed(before: list[tuple[str, Change]], change: Change) -> bool:
    same = [(type_, earlier.uid) for type_, earlier in before if type_ in CHANGED and earlier.name == change.name]
    return same[-1:] == [("DELETED", change.uid)]


def watch_bookmark(logs):
    """An event follows a bookmark that covers it, or a bookmark is below an earlier line of its watch."""
    is_late = _is_new(lambda before, change: change.version <= max(versions(before, "BOOKMARK"), default=0))
    streams = [stream_of(logs, stream) for stream in logs.streams()]
    return is_late(logs) or any(
        type_ == "BOOKMARK" and change.version < _latest(_of_same_watch(stream[:at]))
        for stream in streams
        for at, (type_, change) in enumerate(stream)
    )


def watch_makes_progress(logs):
    """A stream is closed after 10 s without a line, and lacks a change that its server had passed 10 s before its last event."""
    for close in [line for line in logs.watches if line["kind"] == "CLOSE"]:
        server, resource = close["stream"].split("/")
        lines = [line for line in logs.watches if line["kind"] == "EVENT" and line["stream"].startswith(server)]
        own = [seconds(line["t"]) for line in lines if line["stream"] == close["stream"]]
        passed = [named(line["object"])[0] for line in lines if seconds(line["t"]) < seconds(lines[-1]["t"]) - 10]
        due = range(_latest(stream_of(logs, close["stream"])) + 1, max(passed, default=0) + 1)
        is_silent = not own or seconds(close["t"]) - own[-1] > 10
        if is_silent and any(change.resource == resource and change.version in due for change in changes(logs)):
            return True
    return False


def has_wrong_type(logs):
    """Whether a stream adds a name that it has, or changes one that it has not."""
    for stream in logs.streams():
        last = {}
        for type_, change in [each for each in stream_of(logs, stream) if each[0] in CHANGED]:
            was, earlier = last.get(change.name, ("DELETED", None))
            is_other = earlier is not None and (
                earlier.version == change.version or (was, earlier.uid) == ("DELETED", change.uid)
            )
            if (type_ == "ADDED") != (was == "DELETED") and not is_other:
                return True
            last[change.name] = type_, change
    return False


def watch_reliable(logs: Logs) -> bool:
    """A stream has gone on, but has left out a change that another line shows."""
    kept = {(change.object, change.version) for change in shown(logs)}
    kept |= {(object_, version) for object_, version, _ in read(logs)}
    kept |= {(write.object, write.sent) for write in writes(logs)}
    known = {(change.object, change.version) for change in [*writes(logs), *shown(logs)]}
    known |= {(object_, version) for object_, version, _ in read(logs)}
    return has_wrong_type(logs) or any(
        (object_, version) not in [(change.object, change.version) for change in events(logs, stream)]
        for object_, version in kept & known
        for stream in covering(logs, object_[0], version)
    )


# ---- what is written


def bind_once(logs: Logs) -> bool:
    twice = any(
        one["objectRef"]["uid"] == other["objectRef"]["uid"] and times(one) != times(other)
        for one, other in combinations(bindings(logs), 2)
    )
    nodes = [(before.spec.get("nodeName"), after.spec.get("nodeName")) for before, after in steps(logs, "pods")]
    return twice or any(before and after and before != after for before, after in nodes)


def bind_to_existing_node(logs: Logs) -> bool:
    """Whether a node has ever existed is known only where a watch shows all nodes."""
    everything = changes(logs)
    for line in bindings(logs):
        found = last(everything, 1 + last_write_before(logs, line), ("nodes", f"/{line['requestObject']['target']['name']}"))
        later = [write.version for write in writes(logs) if write.began > times(line)[1]]
        if found.removed if found else later and covering(logs, "nodes", min(later) - 1):
            return True
    for before, after in steps(logs, "pods"):
        node = after.spec.get("nodeName")
        if node and not before.spec.get("nodeName"):
            found = last(everything, after.version, ("nodes", f"/{node}"))
            if found.removed if found else covering(logs, "nodes", after.version):
                return True
    return False


def quota_never_exceeded(logs: Logs) -> bool:
    for before, after in steps(logs, "resourcequotas"):
        used, was, limit = (
            int(each[key]["pods"]) for each, key in ((after.status, "used"), (before.status, "used"), (after.status, "hard"))
        )
        if used > max(was, limit) and before.status["hard"] == after.status["hard"]:
            return True
    for change in changes(logs):
        now = state_at(logs, change.version)
        quota = now.get(("resourcequotas", "team/q"))
        pods = [each for each in now if each[0] == "pods" and each[1].startswith("team/")]
        is_created = change.object in pods and change.object not in state_at(logs, change.version - 1)
        if quota and is_created and len(pods) > int(quota.status["hard"]["pods"]):
            return True
    return False


def state_at(logs, version):
    latest = {change.object: change for change in changes(logs) if change.version <= version}
    return {object_: change for object_, change in latest.items() if not change.removed}


def bind_within_capacity(logs):
    """Each pod requests 600m, and each node has one processor."""
    crowded = []
    for before, after in steps(logs, "pods"):
        node, now = after.spec.get("nodeName"), state_at(logs, after.version)
        if (
            node
            and not before.spec.get("nodeName")
            and any(
                each.status for each in changes(logs) if each.object == ("nodes", f"/{node}") and each.version < after.version
            )
        ):
            crowded.append(len([each for each in now.values() if each.spec.get("nodeName") == node]) > 1)
    return any(crowded)


def revisions_follow_time(logs):
    """Only a log with requests of the API server itself is known to have the times of one machine."""
    is_one = any(write.user == "system:apiserver" for write in writes(logs))
    new = [write for write in writes(logs) if not write.removed]
    return is_one and any(one.version > other.version and one.ended < other.began for one in writes(logs) for other in new)


def metadata_never_goes_back(logs):
    objects = [line["responseObject"]["metadata"] for line in logs.audit if "uid" in line["responseObject"].get("metadata", {})]
    return any(one["uid"] == other["uid"] and one["generation"] > other["generation"] for one, other in combinations(objects, 2))


def write_takes_effect(logs):
    accepted = [line for line in logs.audit if line["responseStatus"]["code"] < 300 and "spec" in line["requestObject"]]
    return any(line["requestObject"]["spec"] != line["responseObject"]["spec"] for line in accepted)


def generation_counts_changes(logs):
    pods = [line["responseObject"] for line in requests(logs, "create", "pods") + requests(logs, "update", "pods")]
    return any(
        all(one["metadata"][key] == other["metadata"][key] for key in ("uid", "generation"))
        and one["spec"]["containers"] != other["spec"]["containers"]
        for one, other in combinations([each for each in pods if "spec" in each], 2)
    )


def lease_transitions_counted(logs):
    for before, after in elections(logs):
        was, now = before.spec["holderIdentity"], after.spec["holderIdentity"]
        allowed = (0,) if was == now else (1,) if was else (0, 1)
        if now and after.spec["leaseTransitions"] - before.spec["leaseTransitions"] not in allowed:
            return True
    return False


def rejection_is_justified(logs):
    """It is known if the watches go on up to a later write, or if the logs have every revision since its deletion."""
    wrong = []
    for line in [line for line in rejected(logs) if line["responseStatus"]["code"] == 409]:
        reference = line["objectRef"]
        object_ = reference["resource"], f"{reference['namespace']}/{reference['name']}"
        later = [write.version for write in writes(logs) if write.began > times(line)[1] and not write.removed]
        if later and all(object_ not in state_at(logs, each) for each in range(last_write_before(logs, line), min(later))):
            wrong.append(covering(logs, object_[0], min(later) - 1) or last(changes(logs), min(later), object_))
    return any(wrong)


def rejected_write_has_no_effect(logs):
    names = {line["objectRef"]["name"] for line in rejected(logs) if line["responseStatus"]["code"] == 403}
    return any(change.name.partition("/")[2] in names for change in shown(logs))


def unique_cluster_ip(logs: Logs) -> bool:
    services: dict[str, str] = {}
    for change in [change for change in changes(logs) if change.resource == "services" and change.spec]:
        if change.removed:
            services.pop(change.name, None)
        elif change.spec["clusterIP"] in [address for name, address in services.items() if name != change.name]:
            return True
        else:
            services[change.name] = change.spec["clusterIP"]
    return False


# ---- Leases


def elections(logs: Logs) -> list[tuple[Change, Change]]:
    return [(before, after) for before, after in steps(logs, "leases") if "leaseTransitions" in before.spec]


def release_only_own(logs: Logs) -> bool:
    """A holder is known by the last renewal that the audit log has."""
    for before, after in elections(logs):
        renewals = [write for write in writes(logs) if write.object == after.object and write.version < after.version]
        users = [write.user for write in renewals if write.spec["holderIdentity"] == before.spec["holderIdentity"] != ""]
        if after.user and not after.spec["holderIdentity"] and users and users[-1] != after.user:
            return True
    return False


def lease_takeover_after_expiry(logs: Logs) -> bool:
    """In the log of one machine, writes that are out of order prove no difference of clocks."""
    differ = CLOCKS_S if any(write.user == "system:apiserver" for write in writes(logs)) else bound(logs)
    for before, after in elections(logs):
        old, new = before.spec, after.spec
        passed = seconds(new["renewTime"]) - seconds(old["renewTime"])
        if "" != old["holderIdentity"] != new["holderIdentity"] != "" and passed + differ < old["leaseDurationSeconds"]:
            return True
    return False


def one_active_leader(logs: Logs) -> bool:
    """A user that holds the Lease at some time writes something while it does not, unless another one has released it."""
    leases = [write for write in writes(logs) if "leaseTransitions" in write.spec]
    actions = [(write.version, write.user) for write in writes(logs) if write.resource != "leases"]
    actions += [(last_write_before(logs, line) + 0.5, line["user"]["username"]) for line in bindings(logs)]
    for version, user in actions:
        own = {lease.spec["holderIdentity"] for lease in leases if lease.user == user} - {""}
        earlier = sorted([lease for lease in leases if lease.version < version], key=lambda lease: lease.version)
        holders = [lease.spec["holderIdentity"] for lease in earlier]
        if not own or not holders or holders[-1] in own:
            continue
        if holders[-1] or (len(holders) > 1 and (holders[-2] not in own or _has_held(leases, earlier[-1].user, holders[-2]))):
            return True
    return False


def _has_held(leases, user, identity):
    return any((lease.user, lease.spec["holderIdentity"]) == (user, identity) for lease in leases)


def no_evict_healthy(logs: Logs) -> bool:
    """A node is alive if its last renewal but one is fresh: the last one may not have been seen yet.

    A short grace period explains the taint of a node whose next renewal is more than a second late.
    """
    everything, differ = changes(logs), bound(logs)
    for node in [change for change in everything if change.resource == "nodes" and change.spec.get("taints")]:
        before = last(everything, node.version, node.object)
        renewals = [
            change.spec
            for change in everything
            if change.object == ("leases", f"kube-node-lease{node.name}") and change.version < node.version
        ]
        if (before is None or before.removed or not before.spec.get("taints")) and len(renewals) > 1:
            silent = seconds(node.spec["taints"][0]["timeAdded"]) - seconds(renewals[-2]["renewTime"])
            duration = renewals[-2]["leaseDurationSeconds"]
            due = seconds(renewals[-1]["renewTime"]) + duration / 4
            if silent + differ < duration and seconds(node.spec["taints"][0]["timeAdded"]) <= due + 1:
                return True
    return False


ORACLES: dict[str, Callable[[Logs], bool]] = {
    "no_change_after_delete": _is_new(_is_removed),
    "revision_not_reused": revision_not_reused,
    "revision_unique": revision_unique,
    "cas_no_lost_update": cas_no_lost_update,
    "watch_unique": in_streams(_repeats),
    "watch_bookmark": watch_bookmark,
    "write_takes_effect": write_takes_effect,
    "generation_counts_changes": generation_counts_changes,
    "watch_makes_progress": watch_makes_progress,
    "watch_resumable": _is_new(lambda before, change: change.version <= versions(before, "WATCH")[-1]),
    "watch_ordered": _is_new(lambda before, change: change.version < max(versions(before, *CHANGED), default=0)),
    "delete_hits_uid": delete_hits_uid,
    "bind_once": bind_once,
    "bind_to_existing_node": bind_to_existing_node,
    "bind_within_capacity": bind_within_capacity,
    "revisions_follow_time": revisions_follow_time,
    "metadata_never_goes_back": metadata_never_goes_back,
    "lease_transitions_counted": lease_transitions_counted,
    "rejection_is_justified": rejection_is_justified,
    "rejected_write_has_no_effect": rejected_write_has_no_effect,
    "quota_never_exceeded": quota_never_exceeded,
    "unique_cluster_ip": unique_cluster_ip,
    "release_only_own": release_only_own,
    "lease_takeover_after_expiry": lease_takeover_after_expiry,
    "one_active_leader": one_active_leader,
    "no_evict_healthy": no_evict_healthy,
    "list_consistent": list_consistent,
    "watch_reliable": watch_reliable,
    "acknowledged_write_is_kept": acknowledged_write_is_kept,
}
