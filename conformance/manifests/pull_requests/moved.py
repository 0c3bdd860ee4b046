"""Finds the objects that leave an application in a pull request, but stay in its cluster, so that they are not taken for pruned.

An application borrows only what its pods name or are selected by (inputs/gitops/neighbours.py). A misspelt name ends that loan,
and would hide just the object that shows the mistake. Other objects move from one application to another.
"""

from collections.abc import Iterable, Iterator
from dataclasses import replace

from kubeproof.conformance.systems.kubernetes.inputs.applying.deployers import Refusal
from kubeproof.conformance.systems.kubernetes.inputs.applying.hooks import (
    ADOPTION_ADVICE,
    guess_deployer,
    has_marks_of_release,
    is_hook,
)
from kubeproof.conformance.systems.kubernetes.inputs.applying.updates import has_annotation
from kubeproof.conformance.systems.kubernetes.inputs.decoding.ownership import has_pods
from kubeproof.conformance.systems.kubernetes.inputs.gitops.builds import refer_to
from kubeproof.conformance.systems.kubernetes.inputs.gitops.neighbours import GLOBAL, ROUTES, SCALERS, SELECTING
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import Manifest
from kubeproof.conformance.systems.kubernetes.inputs.repository.applications import Application
from kubeproof.conformance.systems.kubernetes.objects.references import Ref

COMPANIONS = (*SELECTING, *SCALERS, *ROUTES)
"""The kinds that follow a workload if it moves."""


class Moves:
    """Knows which of some rendered applications deploys each object, before and after a change."""

    def __init__(self, former: Iterable[Application], current: Iterable[Application]) -> None:
        current = [application for application in current if not application.is_test]  # No object moves into a test.
        self._former = {application.name: application for application in former if not application.is_test}
        self._current = {application.name for application in current}
        before = dict(_list_deployed(self._former.values()))
        self._deployed = dict(_list_deployed(current))
        self._gained = {ref: name for name, ref in self._deployed if (name, ref) not in before}
        self._broken = {application.name for application in current if application.error}
        self._lost = {ref: (name, each) for (name, ref), each in before.items() if (name, ref) not in self._deployed}

    def list_unadopted(self, new: Application, old: Application | None) -> Iterator[Refusal]:
        """Yield the objects that a release of Helm takes from another application. It is certain if that leaves them behind."""
        manifests = [each for each in new.manifests or () if self._gained.get(_refer(each, new)) == new.name]
        deployer = new.deployer or guess_deployer(each.value for each in manifests)
        if not new.chart or deployer.tool != "helm" or deployer.takes_ownership:
            return
        for manifest in manifests:
            ref = _refer(manifest, new)
            name, deployed = self._lost.get(ref, ("", manifest))
            donor = self._former.get(name)
            if not donor or name in self._broken or is_hook(manifest.value, deployer) or has_marks_of_release(deployed.value):
                continue
            if _is_same_release(donor, new, is_matched=donor is old):
                continue
            is_left = self._leaves(donor, deployed)
            ending = f"; {ADOPTION_ADVICE}" if is_left else ", unless that removes it first"
            problem = f"Helm refuses to adopt {manifest}, which {name} has deployed{ending}"
            yield Refusal(ref, manifest.origin.file, manifest.origin.line, problem, is_certain=is_left, field="ownership")

    def _leaves(self, donor: Application, deployed: Manifest) -> bool:
        """Whether an object certainly outlasts its application. Neither kubectl nor helmfile deletes what it is not given."""
        if donor.chart and has_annotation(deployed.value, {"helm.sh/resource-policy": "keep"}):
            return True
        if donor.owner:
            return donor.is_of_helmfile and donor.name not in self._current
        return not (donor.chart or deployed.origin.source)

    def list_staying(self, new: Application, old: Application) -> Iterator[Manifest]:
        """Yield the current version of each object that an application has lost, and that another one deploys."""
        present = {_refer(manifest, new) for manifest in new.manifests or ()}
        lost = [manifest for manifest in old.manifests or () if _refer(manifest, old) not in present]
        loses_pods = any(has_pods(manifest.value) for manifest in lost)
        for manifest in lost:
            ref = _refer(manifest, old)
            lender = manifest.origin.lender
            if lender in self._broken:  # A failed sync prunes nothing.
                yield manifest
            if lender in self._broken or has_pods(manifest.value) or (loses_pods and ref.kind in COMPANIONS):
                continue
            if (lender, ref) not in self._deployed:
                lender = self._gained.get(ref, "")
            if lender and lender != new.name:
                heir = self._deployed[lender, ref]
                metadata = heir.metadata | ({"namespace": ref.namespace} if ref.namespace else {})
                yield Manifest(heir.value | {"metadata": metadata}, replace(heir.origin, lender=lender))


def _is_same_release(donor: Application, heir: Application, *, is_matched: bool) -> bool:
    """Whether two applications may be one release of Helm. Only an owner tells the name of a release."""
    if not (donor.chart and heir.chart):
        return False
    if donor.owner and heir.owner:
        return (donor.chart.release, donor.namespace) == (heir.chart.release, heir.namespace)
    return is_matched or donor.chart.folder == heir.chart.folder


def _list_deployed(applications: Iterable[Application]) -> Iterator[tuple[tuple[str, Ref], Manifest]]:
    for application in applications:
        for manifest in application.manifests or ():
            yield (manifest.origin.lender or application.name, _refer(manifest, application)), manifest


def _refer(manifest: Manifest, application: Application) -> Ref:
    ref = refer_to(manifest, application.namespace)
    return ref._replace(namespace="") if ref.kind in GLOBAL else ref
