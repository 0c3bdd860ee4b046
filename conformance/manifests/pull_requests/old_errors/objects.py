"""Makes the objects of both versions valid: a placeholder is filled in, a field mended, and only then an object omitted."""

from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace
from functools import partial

from kubeproof.conformance.manifests.pull_requests.old_errors.proposal import Proposal
from kubeproof.conformance.manifests.review.fields.accounting import is_read_by_search
from kubeproof.conformance.manifests.review.releases import VALIDATED
from kubeproof.conformance.manifests.review.risks import OBJECTS_ACCEPTED
from kubeproof.conformance.run.settings.releases import ReleaseChoice
from kubeproof.conformance.systems.kubernetes.inputs.applying import admission
from kubeproof.conformance.systems.kubernetes.inputs.applying.hooks import read_annotations
from kubeproof.conformance.systems.kubernetes.inputs.custom_kinds.custom import LeftOut, expand
from kubeproof.conformance.systems.kubernetes.inputs.decoding.decoding import DECISIVE, HOOK, WEBHOOKS, Decoder, Found
from kubeproof.conformance.systems.kubernetes.inputs.decoding.fields import format_field_path, get_field
from kubeproof.conformance.systems.kubernetes.inputs.decoding.ownership import has_pods
from kubeproof.conformance.systems.kubernetes.inputs.decoding.reported_versions import choose_releases
from kubeproof.conformance.systems.kubernetes.inputs.decoding.versions import is_custom, resolve_kind
from kubeproof.conformance.systems.kubernetes.inputs.gitops.builds import refer_to
from kubeproof.conformance.systems.kubernetes.inputs.mending.defects import Diagnosis, Keys, diagnose
from kubeproof.conformance.systems.kubernetes.inputs.mending.marks import MARK, fill_marks, is_filled_in, list_marks
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import BY_RESOURCE, Manifest
from kubeproof.conformance.systems.kubernetes.inputs.repository.applications import Application
from kubeproof.conformance.systems.kubernetes.objects.references import Ref

DECISIVE_KINDS = {BY_RESOURCE[resource].name for resource in DECISIVE} | WEBHOOKS.keys()


def set_objects_aside(proposal: Proposal, *, has_variables: bool) -> None:
    """Replace the objects of both versions by valid ones. Raises InvalidInput for a new error, and LimitReached.

    If the application `has_variables`, its deployer fills in every placeholder.
    """
    _Mender(proposal).mend(has_variables=has_variables)


def omit_object(proposal: Proposal, manifest: Manifest, reason: str) -> None:
    """Remove an object from both versions."""
    ref = refer_to(manifest, proposal.new.namespace)
    proposal.left_out[ref] = LeftOut(ref, manifest.origin, reason)
    before, after = [[each.value for each in _index(side).get(ref, ())] for side in (proposal.old, proposal.new)]
    if before != after:
        proposal.changed.add(ref)

    def omit(side: Application) -> Application:
        return replace(side, manifests=tuple(each for each in side.manifests or () if refer_to(each, side.namespace) != ref))

    proposal.new = omit(proposal.new)
    proposal.old = proposal.old and omit(proposal.old)


def _index(application: Application | None) -> dict[Ref, list[Manifest]]:
    """Return the manifests of each object."""
    versions: dict[Ref, list[Manifest]] = {}
    if application and not application.error:
        for manifest in application.manifests or ():
            versions.setdefault(refer_to(manifest, application.namespace), []).append(manifest)
    return versions


class _Mender:
    """Compares the defects of each object in two versions."""

    def __init__(self, proposal: Proposal) -> None:
        self._proposal = proposal
        new = proposal.new
        old = proposal.old or new
        release = new.choice or proposal.settings.release
        self._former_choice, self._choice = choose_releases(old.choice, old.manifests or (), release, new.manifests or ())
        self._servers = {choice: admission.start_server(choice.model) for choice in {self._former_choice, self._choice}}
        # Without a release, the errors of other kinds are facts of the review.
        self._resources = VALIDATED if self._choice.is_known else (*DECISIVE, *WEBHOOKS.values())
        self._kinds = {BY_RESOURCE[resource].name for resource in self._resources}
        self._old = _index(proposal.old)
        self._new = _index(proposal.new)
        self._diagnoses: dict[tuple[str, ReleaseChoice], Diagnosis] = {}

    def mend(self, *, has_variables: bool) -> None:
        proposal = self._proposal
        marks = {*self._list_fillable(has_variables=has_variables)}
        if marks:
            proposal.remarks.append("the values of placeholders: each is taken for a name of its own")
        edited = {each.origin.file for ref in self._new for each in self._list_changed(ref)}
        old: list[Manifest] = []
        new: list[Manifest] = []
        for ref in self._new | self._old:
            proposal.limits.check()
            before, after = self._mend_object(ref, *self._choose_versions(ref, edited), marks)
            old += before
            new += after
        proposal.new = replace(proposal.new, manifests=tuple(new))
        proposal.old = proposal.old and replace(proposal.old, manifests=tuple(old))

    def _list_fillable(self, *, has_variables: bool) -> Iterator[str]:
        """Yield the placeholders of the base, and the new ones that a script may fill in."""
        former = {mark for versions in self._old.values() for _, mark in self._list_marks(versions)}
        yield from former
        for ref, versions in self._new.items():
            may_be_filled = not self._proposal.new.owner and (former or ref not in self._old)
            for keys, mark in self._list_marks(versions):
                had_value = any(is_filled_in(get_field(each.value, keys)) for each in self._old.get(ref, ()))
                if has_variables or (may_be_filled and not had_value):
                    yield mark

    def _list_marks(self, versions: Sequence[Manifest]) -> Iterator[tuple[Keys, str]]:
        for manifest in versions:
            # A valid object may still name a namespace or a claim that cannot exist.
            if (
                manifest.value["kind"] in DECISIVE_KINDS
                or has_pods(manifest.value)
                or self._diagnose(manifest, self._choice).defects
            ):
                yield from list_marks(manifest.value)

    def _list_changed(self, ref: Ref) -> list[Manifest]:
        return [each for each in self._new.get(ref, ()) if all(each.value != other.value for other in self._old.get(ref, ()))]

    def _choose_versions(self, ref: Ref, edited: Collection[str]) -> tuple[list[Manifest], list[Manifest]]:
        """Return the old and new manifests of an object. Of several alternatives, that is the one in the `edited` files."""
        before = self._old.get(ref, [])
        after = self._new.get(ref, [])
        if not _has_alternatives(after):
            if _has_alternatives(before):
                before = [each for each in before if after and each.origin.file == after[0].origin.file][-1:]
            return before, after
        error = after[-1].invalid(f"expected this object once, but {after[0].origin} has another version of it")
        excuse = self._proposal.excuse(error, OBJECTS_ACCEPTED, ref, is_old=_has_alternatives(before))
        changed = self._list_changed(ref)
        chosen = (changed or [each for each in after if each.origin.file in edited])[:1]
        former = [each for each in before if chosen and each.origin.file == chosen[0].origin.file]
        if len(former) != 1 or len(changed) > 1:
            self._leave_out(ref, after[-1], f"it has two versions, {excuse}")
        return (former, chosen) if len(former) == 1 else ([], [])

    def _mend_object(
        self, ref: Ref, before: Sequence[Manifest], after: Sequence[Manifest], marks: Collection[str]
    ) -> tuple[list[Manifest], list[Manifest]]:
        proposal = self._proposal
        deployed = [fill_marks(each, marks, after[0].value if after else None) for each in before]
        former = [*map(self._diagnose_deployed, deployed)]
        current = [self._diagnose(fill_marks(each, marks), self._choice) for each in after]
        known = {defect.cause for each in deployed for defect in self._diagnose(each, self._former_choice).defects}
        is_usable = True
        for manifest, diagnosis in zip(after, current, strict=True):
            reasons = []
            for defect in diagnosis.defects:
                if not defect.is_unknown and any(mark in marks for mark in MARK.findall(defect.quote_field(manifest.value))):
                    reasons.append(f"{format_field_path(defect.keys)} is a placeholder")
                else:
                    excuse = proposal.excuse(defect.error, OBJECTS_ACCEPTED, ref, is_old=defect.cause in known)
                    reasons.append(f"it is invalid, {excuse}: {defect.error.args[2]}")
            is_usable &= self._record(ref, manifest, diagnosis, reasons)
        if not is_usable:
            return [], []
        # If the change repairs a guessed field, an update from that guess would prove nothing.
        pairs = zip(before, former, current, strict=False)
        if any(len(self._list_guesses(each, old)) > len(self._list_guesses(after[0], new)) for each, old, new in pairs):
            return [], [*_apply(after, current)]
        return [*_apply(before, former)], [*_apply(after, current)]

    def _record(self, ref: Ref, manifest: Manifest, diagnosis: Diagnosis, reasons: Sequence[str]) -> bool:
        """Record what is set aside of an object, and return whether it can be explored."""
        guessed = self._list_guesses(manifest, diagnosis)
        if diagnosis.mended and not guessed:
            self._proposal.remarks += [f"a field of {ref} ({manifest.origin}: {reason})" for reason in reasons]
            return True
        # A guess in a budget, an autoscaler or a webhook could cause a violation that does not name it.
        if diagnosis.mended and (has_pods(manifest.value) or ref.kind in ("Service", "ResourceQuota")):
            mended = refer_to(Manifest(diagnosis.mended, manifest.origin), ref.namespace)
            self._proposal.guessed[mended] = format_field_path(guessed[0])
            self._leave_out(ref, manifest, reasons[0], mended)
            return True
        self._leave_out(ref, manifest, reasons[0])
        return False

    def _list_guesses(self, manifest: Manifest, diagnosis: Diagnosis) -> list[Keys]:
        return [keys for keys in diagnosis.guessed if self._bears_on_search(manifest, keys)]

    def _bears_on_search(self, manifest: Manifest, keys: Keys) -> bool:
        if "resources" in keys[-3:-1]:  # Invented nodes have capacity for all pods.
            limiting = "Node", "ResourceQuota", "LimitRange", "PersistentVolume"
            return bool(self._proposal.settings.node_size) or any(ref.kind in limiting for ref in self._new)
        return is_read_by_search(manifest.value, keys)

    def _leave_out(self, ref: Ref, manifest: Manifest, reason: str, known_as: Ref | None = None) -> None:
        known_as = known_as or ref
        self._proposal.left_out[known_as] = LeftOut(known_as, manifest.origin, reason)
        if self._list_changed(ref):
            self._proposal.changed.add(known_as)

    def _diagnose_deployed(self, manifest: Manifest) -> Diagnosis:
        """The deployed version is explored in both releases, so it is mended for the one that rejects it."""
        diagnosis = self._diagnose(manifest, self._choice)
        return diagnosis if diagnosis.defects else self._diagnose(manifest, self._former_choice)

    def _diagnose(self, manifest: Manifest, choice: ReleaseChoice) -> Diagnosis:
        if manifest.value["kind"] not in self._kinds and not is_custom(manifest):
            return Diagnosis(mended=manifest.value)
        key = repr(manifest), choice
        if key not in self._diagnoses:
            is_strict = not self._proposal.settings.ignore_unknown_fields and "sops" not in manifest.value
            decode = partial(self._decode, choice)
            self._diagnoses[key] = diagnose(manifest, decode, self._servers[choice], choice, is_strict=is_strict)
        return self._diagnoses[key]

    def _decode(self, choice: ReleaseChoice, manifest: Manifest) -> list[Found]:
        decoder = Decoder(self._resources, is_strict=False, choice=choice)
        objects = expand(decoder.decode_all([manifest]), decoder, self._proposal.settings.kinds).objects
        if decoder.hooks and (kind := resolve_kind(manifest, DECISIVE)):
            objects.append(decoder.decode(kind, manifest, "default", 0))
        return objects


def _has_alternatives(versions: Sequence[Manifest]) -> bool:
    """Whether an object of the search is written in several ways. A hook may have the name of another object."""
    values = [each.value for each in versions if each.name and HOOK not in read_annotations(each.value)]
    return any(
        value != values[0] and value["apiVersion"] == values[0]["apiVersion"] and value["kind"] in DECISIVE_KINDS
        for value in values
    )


def _apply(manifests: Sequence[Manifest], diagnoses: Sequence[Diagnosis]) -> Iterator[Manifest]:
    """Yield the objects that are valid once they are mended."""
    for manifest, diagnosis in zip(manifests, diagnoses, strict=True):
        if diagnosis.mended == manifest.value:
            yield manifest
        elif diagnosis.mended:
            yield manifest.rewrite(diagnosis.mended)
