"""Stores the calls of a probe of probes/ in probed/, and reads them.

`python -m tests.conformance.systems.kubernetes.write_validation.probe_calls FILE/NAME...` records with Kubernetes 1.34 from the
PATH.
"""

import gzip
import sys
from dataclasses import replace
from pathlib import Path

import msgspec

from kubeproof.conformance.systems.kubernetes.objects.fields import at
from kubeproof.conformance.systems.kubernetes.write_validation.calls import Call
from kubeproof.conformance.systems.kubernetes.write_validation.journal import list_calls
from kubeproof.impl.controllers.legacy_tokens import TRACKING
from kubeproof.impl.release import Release

FOLDER = Path(__file__).with_name("probed")
RELEASE = Release.V1_34


def locate(name: str) -> Path:
    return FOLDER / f"{name.replace('/', '.')}.json.gz"


def read_calls(name: str) -> list[Call]:
    return msgspec.json.decode(gzip.decompress(locate(name).read_bytes()), type=list[Call])


def _is_scenery(call: Call) -> bool:
    if call.key == TRACKING or at(call.response, "spec", "service"):
        return False
    is_bootstrapped = any(group in call.resource.group_version for group in ("rbac.", "flowcontrol.", "apiregistration."))
    return is_bootstrapped or call.key.namespace.startswith("kube-")


def write_calls(name: str, calls: list[Call]) -> None:
    kept = [replace(call, stalls=None) for call in calls if not _is_scenery(call)]
    locate(name).write_bytes(gzip.compress(msgspec.json.encode(kept), mtime=0))


if __name__ == "__main__":
    from tests.conformance.systems.kubernetes.write_validation.probes.probe import load_probes, parse_probe
    from tests.conformance.systems.kubernetes.write_validation.probes.running import run_probe

    for probe in sys.argv[1:]:
        write_calls(probe, list_calls(run_probe(parse_probe(probe, load_probes()[probe]), RELEASE).journal, RELEASE))
