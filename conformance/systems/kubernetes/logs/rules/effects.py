"""Checks in logs that an accepted write is stored (`write_takes_effect`), and that `generation_counts_changes` of the spec.

The audit reader has already compared most requests with their responses (facts/effects.py). This rule reports those
differences, and handles the writes that need the history: those to `scale`, status patches that may have changed nothing, and
those whose response is not logged. It also checks that metadata.generation rises with each change of the spec, by one at a
time.
"""

from itertools import chain

import msgspec
from msgspec import Raw

from kubeproof.conformance.systems.kubernetes.logs.facts import facts
from kubeproof.conformance.systems.kubernetes.logs.facts.bodies import parse_body
from kubeproof.conformance.systems.kubernetes.logs.facts.clocks import Window
from kubeproof.conformance.systems.kubernetes.logs.facts.content import Difference, find_field_differences
from kubeproof.conformance.systems.kubernetes.logs.facts.effects import find_loss, is_stored
from kubeproof.conformance.systems.kubernetes.logs.facts.facts import Outcome, Request, Sighting
from kubeproof.conformance.systems.kubernetes.logs.facts.objects import Metadata, Pod, decode_document
from kubeproof.conformance.systems.kubernetes.logs.history.history import Version
from kubeproof.conformance.systems.kubernetes.logs.rules.mutations import (
    find_unequal_creations,
    has_policies,
    keeps_chosen_value,
    may_hide_policy,
)
from kubeproof.conformance.systems.kubernetes.logs.rules.rule import Rule, Shared

EFFECT = "write_takes_effect"
GENERATION = "generation_counts_changes"
WORKLOADS = frozenset({"deployments", "replicasets", "statefulsets", "replicationcontrollers"})
WITH_GENERATION = WORKLOADS | {"daemonsets", "jobs", "cronjobs", "pods", "poddisruptionbudgets", "ingresses", "networkpolicies"}
"""The built-in resources whose generation the server maintains. Others may keep whatever a client has sent."""


class Effects(Rule):
    """Compares each write with the version that it has made, and each generation with the previous one."""

    on_heartbeat = ""

    def __init__(self, shared: Shared) -> None:
        super().__init__(shared)
        self._pending: list[tuple[Sighting, Request]] = []
        """The responses of the current revision that need the whole version, or the previous one."""
        self._count = 0
        self._exchanges = shared.exchanges
        self._altered: set[int] = set()
        """The places of the writes with a value that was not stored."""
        self._unequal: set[int] = set()

    def compared(self, sighting: Sighting, request: Request) -> None:
        self._count += 1
        if sighting.loss or sighting.sent or request.replicas is not None:
            self._pending.append((sighting, request))

    def changed(self, version: Version, known: Version | None) -> None:
        while self._pending:
            self._check_response(version, known, *self._pending.pop())
        if known is not None and known.object is not None and version.object is not None and known.object.metadata.generation:
            self._check_generation(version, known, known.object.metadata, version.object.metadata)

    def responded(self, outcome: Outcome, window: Window) -> None:
        """Check a write without a logged response (audit level Request): a version of that time must have its effect."""
        if not outcome.sent or outcome.result != facts.ACCEPTED:
            return
        request = outcome.request
        versions, are_all = self.history.find_versions_during(outcome.resource, outcome.name, window.first, window.last)
        if are_all and versions and all(version.exists and version.is_whole for version in versions):
            self.checked(EFFECT)
            losses = [_find_loss(outcome.sent, version, request) for version in versions]
            if all(losses) and losses[-1] and self.clocks.confirms(window):
                self._report(versions[-1], request, *losses[-1].texts)

    def end(self) -> None:
        if self._altered:
            self._unequal = find_unequal_creations(chain.from_iterable(self._exchanges.peek()), self._altered)
        if self._count and self.history.count > 1:  # a single line is no history, and must not hold
            self.checked(EFFECT, self._count)

    def _check_response(self, version: Version, known: Version | None, sighting: Sighting, request: Request) -> None:
        if sighting.loss:
            self._report(version, request, *sighting.loss)
            return
        # A patch is compared only if it may have changed nothing: the size is the same, or another write has made the version.
        is_same_size = known is not None and len(known.fullest.content) == len(version.fullest.content)
        sent = sighting.sent if is_same_size or version.write is not request else b""
        if request.replicas is not None and version.life.resource in WORKLOADS:
            sent = b'{"spec":{"replicas":%d}}' % request.replicas
        has_spec = version.object is not None and version.fullest.form != facts.PARTIAL
        if sent and has_spec and (loss := _find_loss(sent, version, request)):
            self._report(version, request, *loss.texts)

    def _report(self, version: Version, request: Request, field: str, sent: str, stored: str) -> None:
        """Report a lost value, unless a MutatingAdmissionPolicy may have changed it."""
        self._altered.add(request.place)
        may_have_policy = may_hide_policy(self, version.life.resource, request)
        is_lost = not may_have_policy or keeps_chosen_value(version, field, self._altered)
        self.findings.report_suspicion(
            EFFECT,
            version.life,
            f"the {request.verb} of {version.what} succeeds with {sent} in {field}, but the object has {stored}",
            (version.place, f"{field} is {stored} at resourceVersion {version.at}"),
            (request.place, f"the {request.verb} has {sent}"),
            is_proven=lambda: not has_policies(self) and (is_lost or request.place in self._unequal),
            lacks="record of what MutatingAdmissionPolicies have changed",
        )

    def _check_generation(self, version: Version, known: Version, old: Metadata, new: Metadata) -> None:
        resource = version.life.resource
        if (resource not in WITH_GENERATION and "." not in resource) or version.fullest.form != known.fullest.form:
            return
        self.checked(GENERATION)
        is_status = version.write is not None and version.write.is_new and version.write.subresource == "status"
        allowed_rise = 0 if is_status else 1
        if new.generation == old.generation and (change := _find_change(known, version)):
            field, was, now = change.texts
            variant = "stays"
            problem = f"stays {old.generation}, although {field} changes from {was} to {now}"
        elif new.generation > old.generation + allowed_rise and known is version.before and version.is_direct:
            variant = "jumps"
            problem = f"goes from {old.generation} to {new.generation} in one change{' of the status' if is_status else ''}"
        else:
            return
        self.violated(
            GENERATION,
            version.life,
            f"the generation of {version.what} {problem}",
            (known.place, f"resourceVersion {known.at}"),
            (version.place, f"resourceVersion {version.at}"),
            variant=variant,
            is_certain=self.history.has_lost_nothing,
        )


def _find_loss(sent: bytes, version: Version, request: Request) -> Difference | None:
    return find_loss(parse_body(Raw(sent), "update"), decode_document(version.fullest.content), version.life.resource, request)


def _find_change(old: Version, new: Version) -> Difference | None:
    """Return a certain change of the spec. A field that appears or vanishes may only be a new default, or pruned."""
    if old.fullest.spec == new.fullest.spec is not None:
        return None
    if type(old.object) is Pod and type(new.object) is Pod and old.object.spec.node_name != new.object.spec.node_name:
        return None  # a binding
    one, other = (msgspec.json.decode(decode_document(version.fullest.content).spec or b"null") for version in (old, new))
    if isinstance(one, dict) and isinstance(other, dict):
        one, other = ({key: spec[key] for key in spec if one.get(key) != other.get(key)} for spec in (one, other))
    for change in find_field_differences(("spec",), one, other):
        if (change.first not in (None, "") and change.second is not None) or is_stored(new.life.resource, change):
            return change
    return None
