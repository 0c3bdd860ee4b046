"""Makes wrong and right variants of the audit log of a control plane whose elections are right.

A wrong variant ends with one write of a Lease that no elector may make, or that no server may accept. A right variant has what
users' logs have: a rotation, a missing server, skewed clocks, a lower audit level, or repeated lines.
"""

from collections import defaultdict
from copy import deepcopy
from datetime import datetime, timedelta
from pathlib import Path
from random import Random

from benchmarks.real_traces.variants import Record, Variant, read_records

RECORDINGS = ("api_kill", "baseline", "etcd_kill", "f1_pause_v033", "f2_v037_default", "graceful", "kcm_kill", "restart_all")
TIMES = ("requestReceivedTimestamp", "stageTimestamp")


def read_originals(testdata: Path) -> list[list[Record]]:
    """Return the lines about Leases of each recording, by time. The further field `server` has the file of each."""
    originals = []
    for name in RECORDINGS:
        records = []
        for path in sorted((testdata / "kubernetes" / name).glob("audit-a*")):
            records += [record | {"server": path.name} for record in read_records(path) if _is_about_election(record)]
        originals.append(sorted(records, key=lambda record: record["stageTimestamp"]))
    return originals


def _is_about_election(record: Record) -> bool:
    return "leader-election" in record.get("userAgent", "") or "leaseTransitions" in record.get("responseObject", {}).get(
        "spec", {}
    )


def make_wrong(original: list[Record], random: Random) -> Variant:
    """Return a log up to a renewal, which has become a mistake."""
    renewals = [position for position, record in enumerate(original) if _is_renewal(record)]
    position = random.choice(renewals[len(renewals) // 4 :])
    record = deepcopy(original[position])
    earlier = [original[other] for other in renewals if other < position and _get_lease(original[other]) == _get_lease(record)]
    kind = random.choice(("early takeover", "foreign release", "stale version accepted"))
    if kind == "stale version accepted":
        version = random.choice(earlier[-3:])["objectRef"]["resourceVersion"]
        record["objectRef"]["resourceVersion"] = version
        record["requestObject"]["metadata"]["resourceVersion"] = version
    else:
        record["user"] = {"username": "intruder"}
        record["sourceIPs"] = ["192.0.2.99"]
        for body in (record["requestObject"], record["responseObject"]):
            body["spec"]["holderIdentity"] = "intruder" if kind == "early takeover" else ""
            body["spec"]["leaseTransitions"] += kind == "early takeover"
    # A read may have returned the true version before the write's own line was logged.
    earlier_lines = [other for other in original[:position] if _get_version(other) < _get_version(record)]
    return Variant(kind, _split_by_server([*earlier_lines, record]))


def _get_version(record: Record) -> int:
    return int(record.get("responseObject", {}).get("metadata", {}).get("resourceVersion", 0))


def _is_renewal(record: Record) -> bool:
    """Return whether a line is an accepted update by a holder that has held the Lease for a while."""
    if record["verb"] != "update" or record.get("responseStatus", {}).get("code") != 200:
        return False
    spec = record["responseObject"]["spec"]
    return bool(spec.get("holderIdentity")) and spec["acquireTime"] != spec["renewTime"]


def _get_lease(record: Record) -> str:
    return str(record["objectRef"]["name"])


def _split_by_server(records: list[Record]) -> list[list[Record]]:
    servers = defaultdict(list)
    for record in records:
        servers[record["server"]].append(record)
    return list(servers.values())


def make_right(original: list[Record], random: Random) -> Variant:
    """Return a log as an administrator may have it."""
    kind = random.choice(("rotated", "missing server", "lost lines", "skewed clocks", "Metadata", "Request", "repeated lines"))
    files = _split_by_server(original)
    if kind == "rotated":
        files = [records[random.randrange(len(records) * 2 // 3 + 1) :] for records in files]
    elif kind == "missing server":
        del files[random.randrange(len(files))]
    elif kind == "lost lines":
        files = [[record for record in records if random.random() > 0.1] for records in files]
    elif kind == "skewed clocks":
        files = [_shift(records, random.uniform(-1.5, 1.5)) for records in files]
    elif kind == "repeated lines":
        files.append(files[0][random.randrange(len(files[0])) :])
    else:
        omitted = ("responseObject",) if kind == "Request" else ("requestObject", "responseObject")
        files = [[_omit(record, omitted) | {"level": kind} for record in records] for records in files]
    return Variant(kind, files)


def _omit(record: Record, fields: tuple[str, ...]) -> Record:
    return {field: value for field, value in record.items() if field not in fields}


def _shift(records: list[Record], seconds: float) -> list[Record]:
    shifted = []
    for record in records:
        times = {field: datetime.fromisoformat(record[field]) + timedelta(seconds=seconds) for field in TIMES}
        shifted.append(record | {field: time.strftime("%Y-%m-%dT%H:%M:%S.%fZ") for field, time in times.items()})
    return shifted
