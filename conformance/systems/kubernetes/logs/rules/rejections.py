"""Checks rejected writes in logs: a 409 needs a real conflict, and a rejected write or a dry run must change nothing.

For `rejection_is_justified`, the object's versions during the request must explain the conflict. For
`rejected_write_has_no_effect`, the rule looks for a version that a watch has delivered, that no accepted request accounts for,
and that has what a rejected request has sent. Both need a recorded watch.
"""

from collections import Counter, deque
from functools import partial

from kubeproof.conformance.systems.kubernetes.logs.facts import facts
from kubeproof.conformance.systems.kubernetes.logs.facts.clocks import Window
from kubeproof.conformance.systems.kubernetes.logs.facts.effects import has_effect_of
from kubeproof.conformance.systems.kubernetes.logs.facts.facts import Outcome
from kubeproof.conformance.systems.kubernetes.logs.facts.objects import Pod, describe_named_object
from kubeproof.conformance.systems.kubernetes.logs.facts.properties import MAX_SUSPECTED
from kubeproof.conformance.systems.kubernetes.logs.history.history import REMEMBERED, Version, is_first_step_of_deletion
from kubeproof.conformance.systems.kubernetes.logs.rules.rule import Rule, Shared

JUSTIFIED = "rejection_is_justified"
NO_EFFECT = "rejected_write_has_no_effect"
FUTURE = "future_version_is_too_large"
_FAILED_READS = {facts.TOO_LARGE: 504, facts.FUTURE_REVISION: 500, facts.EXPIRED: 410, facts.NOT_FOUND_SINCE: 404}


class Rejections(Rule):
    """A version that looks like a rejected write may be that of another request, through a server whose log is missing.

    So it counts only if the logs have a request for every other change of that resource that watches have delivered.
    """

    def __init__(self, shared: Shared) -> None:
        super().__init__(shared)
        self._unwritten: deque[Version] = deque()
        """The versions in watches that no response has, and that an outcome may still explain."""
        self._first_write = self._last_write = 0
        self._unexplained = self.history.unexplained
        self._suspects: dict[int, tuple[Version, Outcome, Window]] = {}
        self._compared = Counter[str]()
        self._timed_out: deque[tuple[Outcome, Window]] = deque(maxlen=MAX_SUSPECTED)

    @property
    def applies(self) -> bool:
        return bool(self.history.coverage.names)

    def changed(self, version: Version, _known: Version | None) -> None:
        if _is_audited(version):
            self._first_write = self._first_write or version.at
            self._last_write = version.at
            if (
                version.write
                and version.write.verb == "delete"
                and version.before is not None
                and is_first_step_of_deletion(version.before)
            ):
                version.before.is_explained = True
        elif version.streams and self._first_write:
            self._unwritten.append(version)
            if len(self._unwritten) > REMEMBERED:
                self._count_if_unexplained(self._unwritten.popleft())

    def responded(self, outcome: Outcome, window: Window) -> None:
        if outcome.request.verb in ("get", "list"):
            return
        is_rejected = outcome.result not in facts.SUCCESSES and outcome.result != facts.UNKNOWN
        # A write whose outcome is unknown may be committed long after its response.
        last = window.last
        if outcome.result == facts.UNKNOWN:
            last = None
            self._timed_out.append((outcome, window))
        versions, are_all = self.history.find_versions_during(outcome.resource, outcome.name, window.first, last)
        made = [version for version in versions if version.at > window.first and _may_have_made(outcome, version)]
        if not is_rejected:
            if outcome.request.actor != facts.NO_ACTOR or outcome.result == facts.UNKNOWN:
                for version in made:
                    version.is_explained = True
            return
        if are_all:
            self._compared[outcome.resource] += 1
            self._check_conflict(outcome, window, versions)
        for version in made:
            if version.streams and len(self._suspects) < REMEMBERED and _is_effect_of(outcome, version):
                self._suspects.setdefault(version.at, (version, outcome, window))

    def end(self) -> None:
        while self._unwritten:
            self._count_if_unexplained(self._unwritten.popleft())
        suspects = [
            (version, outcome, window)
            for version, outcome, window in self._suspects.values()
            if not version.is_explained and not self._may_be_delayed_write(version)
        ]
        if not self._first_write:
            return
        if self.audited.is_test:  # No request is missing. Other objects of a resource belong to the cluster itself.
            self._unexplained.clear()
        for resource, count in self._compared.items():
            if not self._unexplained[resource]:
                self.checked(NO_EFFECT, count)
        for version, outcome, window in suspects:
            what = f"{version.what} at resourceVersion {version.at}"
            place = outcome.request.place
            if self._unexplained[outcome.resource] or self.clocks.is_near_crash(outcome.request):
                self.findings.obstacles.setdefault(
                    NO_EFFECT, f"{what} looks like a rejected write, but audit logs of {outcome.resource} are incomplete"
                )
                continue
            self.audited.trials.rejected_effects.add(version.at)
            self.violated(
                NO_EFFECT,
                version.life,
                f"{what} is the effect of a rejected {outcome.request.verb} or a dry run: no other request has made it",
                (place, "this request is rejected"),
                (version.place, what),
                is_certain=partial(self.clocks.confirms, window),
            )

    def _may_be_delayed_write(self, version: Version) -> bool:
        """Whether a write without a response, also to the whole collection, may have made a version at any later time."""
        life = version.life
        names = life.name, f"{life.name.partition('/')[0]}/"
        return any(
            outcome.resource == life.resource
            and outcome.name in names
            and window.first < version.at
            and (_is_effect_of(outcome, version) or (version.change == facts.DELETED and outcome.request.verb != "create"))
            for outcome, window in self._timed_out
        )

    def _count_if_unexplained(self, version: Version) -> None:
        if not version.is_explained and version.at < self._last_write and version.at not in self._suspects:
            self._unexplained[version.life.resource] += 1

    def _check_conflict(self, outcome: Outcome, window: Window, versions: list[Version]) -> None:
        request = outcome.request
        what = describe_named_object(outcome.resource, outcome.name)
        if outcome.result == facts.EXISTS:
            is_justified = any(version.change != facts.DELETED for version in versions)
            reason = f"a create of {what} is rejected because it exists, but it does not"
        elif outcome.result == facts.CONFLICT and request.expected and not outcome.node:  # A bound pod conflicts anyway.
            # A conflict is unjustified only if the object had the sent version and UID throughout the request.
            is_justified = [version.at for version in versions] != [request.expected] or request.expected > window.first
            is_justified = is_justified or request.expected_uid not in ("", versions[0].life.uid)
            reason = f"the {request.verb} of {what} gets a conflict, but its resourceVersion {request.expected} is the latest"
        elif outcome.result == facts.CONFLICT and request.expected_uid and request.verb == "delete" and not outcome.subresource:
            is_own = all(version.exists and version.life.uid == request.expected_uid for version in versions)
            is_justified = not versions or versions[0].at > window.first or not is_own
            reason = f"the deletion of {what} gets a conflict, but the object has its uid {request.expected_uid}"
        else:
            return
        self.checked(JUSTIFIED)
        if not is_justified:
            lines = [(version.place, f"the last change before it, at resourceVersion {version.at}") for version in versions[:1]]
            self.violated(
                JUSTIFIED,
                outcome,
                reason,
                *lines,
                (request.place, "status 409"),
                is_certain=partial(self.clocks.confirms, window),
            )


class FutureVersions(Rule):
    """Checks the error of a read at a version that does not exist yet. Only the right one makes client-go list again."""

    def responded(self, outcome: Outcome, window: Window) -> None:
        if outcome.result not in _FAILED_READS:
            return
        request = outcome.request
        is_future = window.last is not None and request.expected > window.last
        if not is_future and outcome.result not in (facts.TOO_LARGE, facts.FUTURE_REVISION):
            return
        self.checked(FUTURE)
        if outcome.result != facts.TOO_LARGE:
            self.violated(
                FUTURE,
                outcome,
                f"a {request.verb} of {outcome.resource} at the future resourceVersion {request.expected} "
                f'gets status {_FAILED_READS[outcome.result]}, and not "Too large resource version"',
                (request.place, f"the {request.verb}"),
                is_certain=lambda: self.clocks.confirms(window) and self.history.has_lost_nothing(),
            )


class DryRuns(Rule):
    """Checks that no object has the UID that a dry run has returned. That is a violation whichever logs are missing."""

    def __init__(self, shared: Shared) -> None:
        super().__init__(shared)
        self._waiting: deque[Outcome] = deque()

    def responded(self, outcome: Outcome, _window: Window) -> None:
        if outcome.result == facts.REJECTED and outcome.uid and outcome.request.verb == "create":
            self._waiting.append(outcome)
            if len(self._waiting) > MAX_SUSPECTED:
                self._check(self._waiting.popleft())

    def end(self) -> None:
        for outcome in self._waiting:
            self._check(outcome)

    def _check(self, outcome: Outcome) -> None:
        if life := self.history.lives.get(outcome.uid):
            reason = f"{describe_named_object(life.resource, life.name)} has the uid {life.uid}, which a dry run has returned"
            self.violated(NO_EFFECT, outcome, reason, (outcome.request.place, "the dry run"), (life.place, "the object exists"))


def _is_audited(version: Version) -> bool:
    return version.write is not None and version.write.actor != facts.NO_ACTOR


def _may_have_made(outcome: Outcome, version: Version) -> bool:
    """Whether no other request has made a version, and a request of this kind makes a change of its type."""
    if _is_audited(version) or (version.write is not None and outcome.request.actor == facts.NO_ACTOR):
        return False
    if (
        outcome.request.verb == "create"
        and not outcome.subresource
        and not outcome.node
        and outcome.result not in facts.SUCCESSES
    ):
        return bool(version.change & facts.ADDED)
    return version.change != facts.ADDED or outcome.request.verb not in ("delete", "deletecollection")


def _is_effect_of(outcome: Outcome, version: Version) -> bool:
    """Whether a version differs from the previous one as a request has requested."""
    request = outcome.request
    before = version.before
    new = version.object
    old = before.object if before is not None else None
    if outcome.node:
        return isinstance(old, Pod) and isinstance(new, Pod) and (old.spec.node_name, new.spec.node_name) == ("", outcome.node)
    if request.verb in ("delete", "deletecollection") or outcome.subresource == "eviction":
        if outcome.resource == "endpoints" or "." in outcome.resource:
            return False  # API servers delete these with their Service or their CustomResourceDefinition, without a request
        if version.change == facts.DELETED:
            return True
        if old is None or new is None:
            return False
        return bool(new.metadata.deletion_timestamp) and not old.metadata.deletion_timestamp
    if request.verb == "create":
        return version.change == facts.ADDED and (
            new is None or not outcome.sent or has_effect_of(version.fullest.content, outcome)
        )
    if before is None or old is None or new is None or not outcome.sent or not version.exists:
        return False
    if before.fullest.form == facts.REDUCED != version.fullest.form:  # the earlier version may have had it, too
        return False
    had_effect = has_effect_of(before.fullest.content, outcome)
    return has_effect_of(version.fullest.content, outcome) and not had_effect
