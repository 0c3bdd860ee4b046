"""LeaseCandidate, and the Lease of a server that has the feature gate CoordinatedLeaderElection."""

import re
from collections.abc import Iterator

from kubeproof.impl.apiserver import checks
from kubeproof.impl.apiserver.errors import Cause, forbidden_field, invalid_value, required
from kubeproof.impl.apiserver.registry.lease import LEASE, LeaseStrategy
from kubeproof.impl.apiserver.registry.pod_environment import KEY
from kubeproof.impl.apiserver.strategy import Kind, Object, Strategy
from kubeproof.impl.election.candidacy import OLDEST_EMULATION_VERSION

NUMBER = "(0|[1-9][0-9]{0,18})"
SEMANTIC_VERSION = re.compile(rf"{NUMBER}\.{NUMBER}\.{NUMBER}(?:-[0-9A-Za-z.-]+)?(?:\+[0-9A-Za-z.-]+)?")
NO_VERSION = (0, 0, 0)


class CoordinatedLeaseStrategy(LeaseStrategy):
    """Keeps `strategy` and `preferredHolder`."""

    def prepare_for_create(self, value: Object) -> None:
        """Drop nothing."""

    def validate(self, value: Object, old: Object | None, subresource: str) -> Iterator[Cause]:
        yield from super().validate(value, old, subresource)
        spec = value.get("spec") or {}
        if spec.get("strategy") is not None:
            yield from _check_strategy(spec["strategy"])
        if spec.get("preferredHolder") and not spec.get("strategy"):
            yield forbidden_field("spec.preferredHolder", "may only be specified if `strategy` is defined")


class LeaseCandidateStrategy(Strategy):
    """Its name is a holderIdentity, which may have an underscore."""

    name_format = KEY
    creates_by_put = True
    updates_without_version = False
    needs_finalizer_domains = False

    def validate(self, value: Object, old: Object | None, subresource: str) -> Iterator[Cause]:  # noqa: ARG002
        spec = value.get("spec") or {}
        if not spec.get("leaseName"):
            yield required("spec.leaseName")
        binary, emulation = spec.get("binaryVersion", ""), spec.get("emulationVersion", "")
        for field, text in (("spec.emulationVersion", emulation), ("spec.binaryVersion", binary)):
            if text and not SEMANTIC_VERSION.fullmatch(text):
                yield invalid_value(field, text, "must be a valid semantic version")
        if not binary:
            yield required("spec.binaryVersion")
        elif parse_version(binary) < parse_version(emulation):
            yield invalid_value("spec.binaryVersion", binary, "must be greater than or equal to `emulationVersion`")
        if spec.get("strategy") == OLDEST_EMULATION_VERSION and parse_version(emulation) <= NO_VERSION:
            yield required("spec.emulationVersion", "must be specified when `strategy` is 'OldestEmulationVersion'")
        if spec.get("strategy"):
            yield from _check_strategy(spec["strategy"])
        else:
            yield required("spec.strategy")
        if old:
            yield from checks.immutable("spec.leaseName", spec.get("leaseName", ""), old["spec"]["leaseName"])


def parse_version(text: str) -> tuple[int, ...]:
    """Return the three numbers of a semantic version, or none if it is invalid. Kubernetes' components send no suffix."""
    found = SEMANTIC_VERSION.fullmatch(text)
    return tuple(map(int, found.groups())) if found else ()


def _check_strategy(strategy: str) -> Iterator[Cause]:
    field = "spec.strategy.strategy"  # ValidateCoordinatedLeaseStrategy appends the name again.
    return checks.qualified(field, strategy) if "/" in strategy else checks.supports(field, strategy, [OLDEST_EMULATION_VERSION])


LEASE_CANDIDATE = Kind("coordination.k8s.io", "v1beta1", "LeaseCandidate", "leasecandidates", LeaseCandidateStrategy())
COORDINATED_KINDS = (LEASE._replace(strategy=CoordinatedLeaseStrategy()), LEASE_CANDIDATE)
