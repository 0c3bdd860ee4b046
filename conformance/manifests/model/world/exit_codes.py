"""The ways in which the containers of a Job's deleted pod can exit, as far as its `podFailurePolicy` tells them apart.

Each container handles SIGTERM, dies of it, or is killed later. The pod fails if one of its main containers does, whatever its
sidecars do (`getPhase` in pkg/kubelet/kubelet_pods.go). A rule of a policy matches because of a single container. So two failed
containers are enough for every consequence: one that fails the pod, and one that matches the rule.

A program may also handle SIGTERM and exit with a code of its own. No manifest shows that, and a policy mostly names such a code
to tell a bug from a disruption. So the search does not try it, and a pass names this assumption.
"""

from collections.abc import Iterator, Sequence
from itertools import count, product

from kubeproof.conformance.manifests.model.state import TERMINATING
from kubeproof.conformance.manifests.model.world.pod_statuses import (
    BY_EVICTION,
    BY_SIGKILL,
    BY_SIGTERM,
    FAILED,
    ExitCodes,
    Marks,
    build_status,
    list_sidecars,
)
from kubeproof.conformance.systems.kubernetes.objects.references import Json
from kubeproof.impl.controllers.job_pods import Consequence, consequence

CODES = (BY_SIGKILL, BY_SIGTERM)


def list_other_exits(jobs: Sequence[Json], spec: Json, *, is_initialized: bool) -> list[ExitCodes]:
    """Return exit codes for each consequence in the versions of a Job, except for that of killing all containers."""
    found: dict[tuple[Consequence, ...], ExitCodes] = {}
    for codes in ((), *_generate_exits(spec, CODES, is_initialized=is_initialized)):
        pod = _build_failed_pod(spec, codes)
        found.setdefault(tuple(consequence(job, pod) for job in jobs), codes)
    return [codes for codes in found.values() if codes]


def find_untried_code(job: Json) -> int | None:
    """Return an exit code of an evicted pod for which a Job takes another action than for any code that the search tries."""
    rules = (job["spec"].get("podFailurePolicy") or {}).get("rules") or ()
    named = {code for rule in rules if rule.get("onExitCodes") for code in rule["onExitCodes"]["values"]}
    unnamed = next(code for code in count(1) if code not in named and code not in CODES)
    tried = _collect_actions(job, CODES)
    return next((code for code in (*sorted(named - {0}), unnamed) if _collect_actions(job, (*CODES, code)) != tried), None)


def _collect_actions(job: Json, codes: Sequence[int]) -> set[str]:
    spec = job["spec"]["template"]["spec"]
    pods = [_build_failed_pod(spec, exits, BY_EVICTION) for exits in _generate_exits(spec, codes, is_initialized=False)]
    return {consequence(job, pod).action for pod in pods}


def _build_failed_pod(spec: Json, codes: ExitCodes, disruption: str = "") -> Json:
    status = build_status(spec, TERMINATING, Marks(disruption=disruption, ending=FAILED, exit_codes=codes), "")
    return {"metadata": {"namespace": "", "name": ""}, "status": status}


def _generate_exits(spec: Json, codes: Sequence[int], *, is_initialized: bool) -> Iterator[ExitCodes]:
    sidecars = [sidecar["name"] for sidecar in list_sidecars(spec)]
    decisive = [container["name"] for container in spec["containers"]]
    if not is_initialized:  # The deletion may interrupt an init container, which also fails the pod.
        decisive += [container["name"] for container in spec.get("initContainers") or () if container["name"] not in sidecars]
    for failure in product(decisive, codes):
        yield (failure,)
        for of_sidecar in product(sidecars, codes):
            yield failure, of_sidecar
