"""How fast the logs that people have are checked: ordinary logs, and audit logs in the envelopes of clouds.

The argument is the size in GB of the export whose memory is measured, or `terms` to measure only that the time grows linearly
with the number of etcd's terms.
"""

from __future__ import annotations

import json
import sys
import tempfile
import time
from collections.abc import Callable, Iterable, Iterator
from datetime import timedelta
from pathlib import Path
from typing import Any

from benchmarks.kubernetes_speed import BEGIN, Log, events_a_second, peak_memory_mb
from kubeproof.conformance.check import check_file
from kubeproof.conformance.run.details.check import CheckDetails
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.verdict import Verdict

LINES, EVENTS = 1_000_000, 50_000
BYTES_OF_A_RECORD = 1400
TERMS = (2_000, 4_000, 50_000, 200_000)


def etcd_log() -> Iterator[bytes]:
    """A member that wins a term every 5,000 lines, and of whose lines one in twenty is a hint."""
    for number in range(LINES):
        message = "apply request took too long" if number % 20 == 1 else "established TCP streaming connection with remote peer"
        message = message if number % 5000 else f"4e601e695e7c1313 became leader at term {2 + number // 5000}"
        fields = {"level": "info", "ts": (BEGIN + timedelta(seconds=number / 10)).isoformat(), "caller": "rafthttp/stream.go:412"}
        ids = {"local-member-id": "4e601e695e7c1313", "remote-peer-id": "48f4c0ad5caede1c", "took": "120.5ms"}
        yield json.dumps({**fields, "msg": message, **ids}, separators=(",", ":")).encode() + b"\n"


def of_cloudwatch(line: bytes) -> bytes:
    """A record as `aws logs filter-log-events` prints it."""
    return json.dumps({"logStreamName": "kube-apiserver-audit-0", "timestamp": 0, "message": line.decode()}, indent=4).encode()


def of_google(line: bytes) -> bytes:
    """An entry as `gcloud logging read` prints it."""
    event = json.loads(line)
    reference, namespace = event["objectRef"], event["objectRef"]["namespace"]
    path = ["core/v1", namespace and f"namespaces/{namespace}", *map(reference.get, ("resource", "name", "subresource"))]
    payload: dict[str, Any] = {
        "serviceName": "k8s.io",
        "methodName": f"io.k8s.core.v1.{reference['resource']}.{event['verb']}",
        "resourceName": "/".join(filter(None, path)),
        "authenticationInfo": {"principalEmail": event["user"]["username"]},
        "requestMetadata": {"callerIp": event["sourceIPs"][0], "callerSuppliedUserAgent": event["userAgent"]},
        **{name: event[f"{name}Object"] for name in ("request", "response") if f"{name}Object" in event},
    }
    return json.dumps(
        {"insertId": event["auditID"], "protoPayload": payload, "timestamp": event["stageTimestamp"]}, indent=2
    ).encode()


def joined(begin: bytes, records: Iterable[bytes], end: bytes) -> Iterator[bytes]:
    """An array."""
    for number, record in enumerate(records):
        yield (b"," if number else begin) + record
    yield end


EXPORTS: dict[str, Callable[[Iterator[bytes]], Iterable[bytes]]] = {
    "plain": lambda lines: lines,
    "CloudWatch": lambda lines: joined(b'{\n"events": [', map(of_cloudwatch, lines), b"]}"),
    "AKS": lambda lines: (
        json.dumps({"category": "kube-audit", "properties": {"log": each.decode()}}).encode() + b"\n" for each in lines
    ),
    "GKE": lambda lines: joined(b"[", map(of_google, lines), b"]"),
    "array": lambda lines: joined(b"[", map(bytes.strip, lines), b"]"),
}


def generate_terms(count: int) -> Iterator[str]:
    """Yield the log of a member that loses one election after the other."""
    for term in range(2, count + 2):
        stamp = (BEGIN + timedelta(seconds=term)).isoformat()
        for message in ("4e601e695e7c1313 became candidate", "raft.node: 4e601e695e7c1313 elected leader 48f4c0ad5caede1c"):
            yield json.dumps({"level": "info", "ts": stamp, "msg": f"{message} at term {term}"}) + "\n"


def measure_terms() -> None:
    """Print the time for ever more terms."""
    with tempfile.TemporaryDirectory() as folder:
        path = Path(folder) / "log"
        for count in TERMS:
            path.write_text("".join(generate_terms(count)))
            begun = time.process_time()
            assert check_file(str(path), None, Limits()).verdict is Verdict.HOLDS
            print(f"{count:,} terms: {time.process_time() - begun:.2f} s")


def main() -> None:
    """Measure the memory, then each kind of file."""
    gigabytes = float(sys.argv[1]) if sys.argv[1:] else 5.0
    with tempfile.TemporaryDirectory() as folder:
        path = Path(folder) / "log"

        def written(lines: Iterable[bytes]) -> Path:
            with path.open("wb") as file:
                file.writelines(lines)
            return path

        # A new process begins with the peak of its parent, so the memory comes first.
        written(EXPORTS["CloudWatch"](Log().lines(int(gigabytes * 1e9 / BYTES_OF_A_RECORD))))
        print(f"CloudWatch, {path.stat().st_size / 1e9:.1f} GB: {peak_memory_mb(path):.0f} MB of memory")
        written(etcd_log())
        begun = time.process_time()
        assert check_file(str(path), None, Limits()).verdict is Verdict.HOLDS
        print(f"etcd's log: {LINES / (time.process_time() - begun):,.0f} lines a second")
        seconds = {}
        for name, export in EXPORTS.items():
            written(export(Log().lines(EVENTS)))
            # Google's export omits lists and watches, so the rate is that of the records.
            seconds[name] = (check_file(str(path), None, Limits()).get_details(CheckDetails).events or 0) / events_a_second(path)
            print(f"{name}: {EVENTS / seconds[name]:,.0f} records a second, {seconds['plain'] / seconds[name]:.2f} of plain")


if __name__ == "__main__":
    if sys.argv[1:] != ["terms"]:
        main()
    measure_terms()
