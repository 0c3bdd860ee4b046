"""How much processor time a snapshot of 1,000 nodes and 30,000 pods adds to the check of a rotated audit log.

The log has rollouts of the reference. The further pods have the 150 lines of real ones, ten to a Deployment, and differ in
names, addresses, times, volumes and the ids of containers.
"""

import json
import re
import tempfile
import textwrap
import time
from collections.abc import Callable, Iterator
from hashlib import sha256
from pathlib import Path
from uuid import UUID

import yaml

from benchmarks.explain_speed import AuditedCluster, build_template, write_log
from kubeproof.conformance.check import check_merged
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.details.check import CheckDetails
from kubeproof.impl.client import requests
from kubeproof.impl.client.requests import DEPLOYMENTS, Object
from kubeproof.impl.client.times import timestamp
from kubeproof.impl.controllers.kinds import STORED

COUNTS = {"Node": 1000, "Deployment": 3000, "ReplicaSet": 3000, "Service": 3000, "Pod": 30_000}
ROLLOUTS = 10
CONDITIONS = ("PodReadyToStartContainers", "Initialized", "Ready", "ContainersReady", "PodScheduled")


def list_objects(cluster: AuditedCluster) -> list[Object]:
    """Return the items that `kubectl get` prints for all kinds."""
    objects = []
    for kind in STORED:
        listed = cluster.send(requests.get(kind.resource.everywhere)).body
        type_ = {"apiVersion": listed["apiVersion"], "kind": listed["kind"].removesuffix("List")}
        for item in listed.get("items") or ():
            metadata = {name: value for name, value in item["metadata"].items() if name != "managedFields"}
            objects.append(type_ | item | {"metadata": metadata})
    return objects


def build_pattern(original: Object) -> Object:
    """Return an object with placeholders for what differs among its copies."""
    value: Object = json.loads(re.sub(r"web-\d+", "app-xAPPx", json.dumps(original)))
    value["metadata"] |= {"name": "name-xNUMBERx", "uid": "xUIDx", "creationTimestamp": "xTIMEx"}
    if value["kind"] == "Node":
        value["status"]["images"] = [{"names": [f"image-{index}:1"], "sizeBytes": index} for index in range(50)]
        return value
    value["metadata"]["namespace"] = "team-xTEAMx"
    for owner in value["metadata"].get("ownerReferences", ()):
        owner["uid"] = "owner-xAPPx"
    if value["kind"] == "Pod":
        value["spec"]["nodeName"] = "name-xNODEx"
        value["spec"]["containers"][0]["env"] = [{"name": f"KEY_{index}", "value": "value-xAPPx"} for index in range(15)]
        running = {"containerID": "containerd://xHASHx", "state": {"running": {"startedAt": "xTIMEx"}}, "restartCount": 0}
        value["status"] |= {
            "conditions": [{"type": type_, "status": "True", "lastTransitionTime": "xTIMEx"} for type_ in CONDITIONS],
            "containerStatuses": [{"name": "main", "image": "app:1", "imageID": "app", "ready": True, **running}],
            "podIP": "xADDRESSx",
            "podIPs": [{"ip": "xADDRESSx"}],
            "startTime": "xTIMEx",
        }
    return value


def format_items(objects: list[Object], format_item: Callable[[Object], str], now: float) -> Iterator[str]:
    """Yield the text of each object, and of the further ones."""
    yield from map(format_item, objects)
    for kind, count in COUNTS.items():
        text = format_item(build_pattern(next(value for value in objects if value["kind"] == kind)))
        text = re.sub(r"kube-api-access-\w+", "kube-api-access-xNUMBERx", re.sub('"?xTIMEx"?', '"xTIMEx"', text))
        pattern = re.sub("x([A-Z]+)x", r"%(\1)s", text.replace("%", "%%"))
        for number in range(count):
            app = number * COUNTS["Deployment"] // count
            digest = sha256(f"{kind}{number}".encode()).hexdigest()
            yield pattern % {
                "NUMBER": number,
                "APP": app,
                "TEAM": app // 10,
                "NODE": number % COUNTS["Node"],
                "UID": UUID(digest[:32]),
                "HASH": digest,
                "TIME": timestamp(now - number),
                "ADDRESS": "10.1.{}.{}".format(*divmod(number, 256)),
            }


def measure(*paths: str) -> tuple[float, int]:
    """Return the processor time of a check, and the number of explained writes."""
    start = time.process_time()
    writes = check_merged(paths, None, Limits()).get_details(CheckDetails).writes or {}
    return time.process_time() - start, sum(counts.explained for counts in writes.values())


def main() -> None:
    """Measure both formats."""
    cluster = AuditedCluster()
    for number in range(ROLLOUTS):
        cluster.roll_out(f"web-{number}")
    objects = list_objects(cluster)
    now = cluster.now
    cluster.events.clear()
    for number in range(ROLLOUTS):
        cluster.run_for(20)
        cluster.change(DEPLOYMENTS, f"web-{number}", template=build_template(f"web-{number}", "app:3"))
    with tempfile.TemporaryDirectory() as folder:
        log = write_log(Path(folder, "audit.log"), cluster.events)
        as_json = format_items(objects, lambda value: textwrap.indent(json.dumps(value, indent=4), " " * 8), now)
        as_yaml = format_items(objects, lambda value: yaml.safe_dump([value]), now)
        Path(folder, "JSON").write_text('{"apiVersion": "v1", "items": [\n' + ",\n".join(as_json) + '], "kind": "List"}\n')
        Path(folder, "YAML").write_text(f"apiVersion: v1\nitems:\n{''.join(as_yaml)}kind: List\n")
        measure(log)  # This loads the modules.
        alone_s, explained = measure(log)
        print(f"without a snapshot: {alone_s:.1f} s, {explained:,} writes explained")
        for path in (Path(folder, "JSON"), Path(folder, "YAML")):
            whole_s, explained = measure(log, str(path))
            print(f"{path.stat().st_size / 1e6:.0f} MB of {path.name}: {whole_s - alone_s:.1f} s more, {explained:,} explained")


if __name__ == "__main__":
    main()
