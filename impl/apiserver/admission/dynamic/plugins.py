"""The plugins that call policies and webhooks, in the order of kube-apiserver: policies first, and each sort by name."""

from collections.abc import Collection, Iterator, Sequence

from kubeproof.impl.apiserver.admission.dynamic import mutating_policies, policies, validating_policies, webhooks
from kubeproof.impl.apiserver.admission.dynamic.review import Kinds, Review
from kubeproof.impl.apiserver.context import Admission, Context, Write
from kubeproof.impl.apiserver.registry.admission_policy import (
    MUTATING_BINDING,
    MUTATING_POLICY,
    VALIDATING_BINDING,
    VALIDATING_POLICY,
)
from kubeproof.impl.apiserver.registry.admission_rules import GROUP
from kubeproof.impl.apiserver.registry.webhook_configuration import MUTATING_WEBHOOKS, VALIDATING_WEBHOOKS
from kubeproof.impl.apiserver.schema import encode
from kubeproof.impl.apiserver.storage import Operation, WatchCaches
from kubeproof.impl.apiserver.strategy import Kind, Object

Invoked = dict[tuple[str, ...], int]
"""The policies and webhooks that want to be invoked again if needed, each with the number of changes that it has seen."""


class _Dynamic(Admission):
    """The policies, bindings and webhook configurations of one sort, as the server has seen them."""

    sort: tuple[Kind, Kind, Kind]
    names: tuple[str, str]
    """Kubernetes has one plugin for the policies and one for the webhooks."""

    def __init__(self, caches: WatchCaches, kinds: Kinds, disabled: Collection[str]) -> None:
        self._caches, self._kinds = caches, kinds
        self._has_policies, self._has_webhooks = (name not in disabled for name in self.names)
        self._policies, self._bindings, self._configurations = (f"/{each.folder}" for each in self.sort)

    def _review(self, write: Write, context: Context) -> Review | None:
        """The review of a write, unless it is exempt.

        Exempt are the kinds that configure admission, so that a broken webhook can be removed, and the deletion that follows from
        an eviction.
        """
        if write.target.kind.group == GROUP or (write.value is None and write.target.subresource):
            return None
        return Review(write, context, self._caches, self._kinds)

    def _invocations(self, review: Review) -> Operation[list[policies.Invocation]]:
        if not self._has_policies:
            return []
        return (yield from policies.invocations(review, self._caches.below(self._policies), self._caches.below(self._bindings)))

    def _webhooks(self) -> Iterator[tuple[str, Object]]:
        """Each webhook with the name of its configuration."""
        if not self._has_webhooks:
            return
        for configuration in self._caches.below(self._configurations):
            yield from ((configuration["metadata"]["name"], each) for each in configuration.get("webhooks") or ())


class MutatingAdmission(_Dynamic):
    """If a policy or a webhook changes the object, the plugins before this one run again, and then those that ask for it."""

    sort = MUTATING_POLICY, MUTATING_BINDING, MUTATING_WEBHOOKS
    names = "MutatingAdmissionPolicy", "MutatingAdmissionWebhook"

    def __init__(self, caches: WatchCaches, kinds: Kinds, disabled: Collection[str], earlier: Sequence[Admission]) -> None:
        super().__init__(caches, kinds, disabled)
        self._earlier = earlier

    def admit(self, write: Write, context: Context) -> Operation[None]:
        review, invoked = self._review(write, context), Invoked()
        if review is None or write.value is None:
            return
        yield from self._apply_policies(review, invoked, is_again=False)
        yield from self._call_webhooks(review, invoked, is_again=False)
        if not review.changes:
            return
        before = encode(write.value)
        for plugin in self._earlier:
            if not plugin.resources or write.target.kind.resource in plugin.resources:
                yield from plugin.admit(write, context)
        review.changes += encode(write.value) != before
        yield from self._apply_policies(review, invoked, is_again=True)
        yield from self._call_webhooks(review, invoked, is_again=True)

    def validate(self, write: Write, context: Context) -> Operation[None]:
        """A deletion has no step `admit`, but mutating webhooks may deny it."""
        if write.value is None and (review := self._review(write, context)):
            yield from self._call_webhooks(review, {}, is_again=False)

    def _apply_policies(self, review: Review, invoked: Invoked, *, is_again: bool) -> Operation[None]:
        failures: list[tuple[policies.Invocation, str]] = []
        for each in (yield from self._invocations(review)):
            key = (each.name, (each.params or {}).get("metadata", {}).get("name", ""), "policy")
            if is_again and key not in invoked:  # unlike a webhook, a policy is invoked again after its own change, too
                continue
            if (yield from mutating_policies.mutate(review, each, failures)) and each.policy["spec"].get(
                "reinvocationPolicy"
            ) == "IfNeeded":
                invoked[key] = review.changes
        mutating_policies.require_no_failure(review, failures)

    def _call_webhooks(self, review: Review, invoked: Invoked, *, is_again: bool) -> Operation[None]:
        for configuration, webhook in self._webhooks():
            key = configuration, webhook["name"]
            if is_again and invoked.get(key, review.changes) == review.changes:
                continue
            if found := (yield from webhooks.invocation(review, webhook)):
                yield from webhooks.mutate(review, found)
                if webhook.get("reinvocationPolicy") == "IfNeeded":
                    invoked[key] = review.changes


class ValidatingAdmission(_Dynamic):
    """Sees the object as it is going to be stored."""

    sort = VALIDATING_POLICY, VALIDATING_BINDING, VALIDATING_WEBHOOKS
    names = "ValidatingAdmissionPolicy", "ValidatingAdmissionWebhook"

    def admit(self, write: Write, context: Context) -> Operation[None]:
        """What is sent to a subresource such as /eviction is not stored, and so has no step `validate`."""
        if write.target.subresource and write.old is None:
            yield from self.validate(write, context)

    def validate(self, write: Write, context: Context) -> Operation[None]:
        if review := self._review(write, context):
            yield from validating_policies.validate(review, (yield from self._invocations(review)))
            yield from webhooks.validate(review, [webhook for _, webhook in self._webhooks()])


CONFIGURED_BY = tuple(
    f"/{each.folder}/" for each in (MUTATING_BINDING, MUTATING_WEBHOOKS, VALIDATING_BINDING, VALIDATING_WEBHOOKS)
)
"""Without an object in one of these folders the plugins have nothing to do."""
