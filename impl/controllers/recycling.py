"""The reclaim policy Recycle: a pod empties a released volume, which the binder then offers again.

The release watches that pod, and the reference polls it, so that no binder needs a cache of pods. See kubernetes,
recycleVolumeOperation in pkg/controller/volume/persistentvolume, and pkg/volume/util/recyclerclient.
"""

from collections.abc import Generator
from enum import Enum, auto

from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.apiserver.quantities import parse
from kubeproof.impl.client.controller import sent, sent_unless_gone
from kubeproof.impl.client.requests import PERSISTENT_VOLUME_CLAIMS, PODS, Object, create, delete_by_name, get
from kubeproof.impl.client.view import Key, View
from kubeproof.impl.controllers.pods import has_ended, phase

NAMESPACE = "default"
RECYCLER = "recycler-for-"
IMAGE = "registry.k8s.io/build-image/debian-base:bookworm-v1.0.6"
SCRIPT = 'test -e /scrub && find /scrub -mindepth 1 -delete && test -z "$(ls -A /scrub)" || exit 1'
LEAST_DEADLINES_S = {"hostPath": 60, "nfs": 300}
"""The sources that can be recycled, and the time that their pods get at least."""
DEADLINE_PER_GIB_S = 30
POLL_S = 1.0


class Recycling(Enum):
    """How far a recycling has come."""

    POSTPONED = auto()
    RUNNING = auto()
    SUCCEEDED = auto()
    FAILED = auto()


def start_recycling(view: View, volume: Object) -> Generator[Request, Response, Recycling]:
    """Create the pod for a volume that no pod uses. One that an earlier process has left is deleted, and the attempt fails."""
    reference = volume["spec"]["claimRef"]
    claim = Key(reference.get("namespace", ""), reference.get("name", ""))
    # A pod that names a new claim of that name does not use this volume.
    if claim.namespace and view.get(PERSISTENT_VOLUME_CLAIMS, claim) is None:
        pods = (yield from sent(get(PODS.path(claim.namespace))))["items"]
        if any(claim.name in _list_claims(pod) for pod in pods if not has_ended(pod)):
            return Recycling.POSTPONED
    source = next((name for name in LEAST_DEADLINES_S if name in volume["spec"]), None)
    if source is None:
        return Recycling.FAILED
    response = yield create(PODS.path(NAMESPACE), _make_pod(volume, source))
    if response.code == 409:
        yield delete_by_name(_locate_pod(volume))
    return Recycling.RUNNING if response.code < 400 else Recycling.FAILED


def finish_recycling(volume: Object) -> Generator[Request, Response, Recycling]:
    """Delete the pod for a volume if it has ended."""
    pod = yield from sent_unless_gone(get(_locate_pod(volume)))
    if pod and not has_ended(pod):
        return Recycling.RUNNING
    response = yield delete_by_name(_locate_pod(volume))
    return Recycling.SUCCEEDED if pod and phase(pod) == "Succeeded" and response.code < 400 else Recycling.FAILED


def _locate_pod(volume: Object) -> str:
    return PODS.path(NAMESPACE, RECYCLER + volume["metadata"]["name"])


def _list_claims(pod: Object) -> list[str]:
    volumes = pod["spec"].get("volumes") or ()
    named = [each["persistentVolumeClaim"]["claimName"] for each in volumes if "persistentVolumeClaim" in each]
    return named + [f"{pod['metadata']['name']}-{each['name']}" for each in volumes if "ephemeral" in each]


def _make_pod(volume: Object, source: str) -> Object:
    gibibytes = parse(volume["spec"]["capacity"]["storage"]).nanos // 10**9 // 2**30
    location = {name: text for name, text in volume["spec"][source].items() if name in ("server", "path")}
    container = {
        "name": "pv-recycler",
        "image": IMAGE,
        "command": ["/bin/sh"],
        "args": ["-c", SCRIPT],
        "volumeMounts": [{"name": "vol", "mountPath": "/scrub"}],
        "resources": {},
    }
    spec = {
        "activeDeadlineSeconds": max(LEAST_DEADLINES_S[source], gibibytes * DEADLINE_PER_GIB_S),
        "restartPolicy": "Never",
        "containers": [container],
        "volumes": [{"name": "vol", source: location}],
    }
    return {"metadata": {"name": RECYCLER + volume["metadata"]["name"]}, "spec": spec}
