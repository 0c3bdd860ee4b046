"""MutatingWebhookConfiguration and ValidatingWebhookConfiguration (kubernetes, pkg/apis/admissionregistration)."""

from collections.abc import Iterator

from kubeproof.impl.apiserver import checks
from kubeproof.impl.apiserver.defaults import fill
from kubeproof.impl.apiserver.errors import Cause, invalid_value, required
from kubeproof.impl.apiserver.libraries import Libraries
from kubeproof.impl.apiserver.names import SUBDOMAIN
from kubeproof.impl.apiserver.registry.admission_expressions import Scope, condition_problems
from kubeproof.impl.apiserver.registry.admission_rules import (
    FAILURE_POLICIES,
    GROUP,
    REINVOCATION_POLICIES,
    default_matching,
    matching_problems,
)
from kubeproof.impl.apiserver.registry.webhook_clients import client_problems, default_client, version_problems
from kubeproof.impl.apiserver.strategy import Kind, Object, Strategy

SIDE_EFFECTS = ("None", "NoneOnDryRun")
TIMEOUT_S, TIMEOUT_MAX_S = 10, 30


class WebhookConfiguration(Strategy):
    """Changes of the webhooks are counted."""

    keeps_generation = True
    updates_without_version = False

    def default(self, value: Object) -> None:
        for webhook in value.get("webhooks") or ():
            fill(webhook, failurePolicy="Fail", timeoutSeconds=TIMEOUT_S)
            if value["kind"] == MUTATING_WEBHOOKS.name:
                fill(webhook, reinvocationPolicy="Never")
            default_matching(webhook)
            default_client(webhook.get("clientConfig"))

    def is_new_generation(self, value: Object, old: Object, subresource: str) -> bool:  # noqa: ARG002
        return value.get("webhooks") != old.get("webhooks")

    def validate_with(
        self,
        value: Object,
        old: Object | None,  # noqa: ARG002
        subresource: str,  # noqa: ARG002
        libraries: Libraries | None,
        warnings: list[str],  # noqa: ARG002
    ) -> Iterator[Cause]:
        webhooks = value.get("webhooks") or ()
        for number, webhook in enumerate(webhooks):
            yield from _problems(webhook, f"webhooks[{number}]", Scope(libraries) if libraries else None)
        yield from checks.unique("webhooks[{}].name", [each.get("name") for each in webhooks])


def _problems(webhook: Object, field: str, scope: Scope | None) -> Iterator[Cause]:
    name = webhook.get("name") or ""
    if wrong := [*checks.named(f"{field}.name", name, SUBDOMAIN)]:
        yield from wrong
    elif name.count(".") < 2:
        yield invalid_value(f"{field}.name", name, "should be a domain with at least three segments separated by dots")
    yield from matching_problems(webhook, field)
    yield from checks.supports(f"{field}.failurePolicy", webhook["failurePolicy"], FAILURE_POLICIES)
    if webhook.get("sideEffects") is None:
        yield required(f"{field}.sideEffects", f"must specify one of {', '.join(SIDE_EFFECTS)}")
    yield from checks.supports(f"{field}.sideEffects", webhook.get("sideEffects"), SIDE_EFFECTS)
    yield from checks.between(f"{field}.timeoutSeconds", webhook["timeoutSeconds"], 1, TIMEOUT_MAX_S)
    yield from checks.supports(f"{field}.reinvocationPolicy", webhook.get("reinvocationPolicy"), REINVOCATION_POLICIES)
    yield from client_problems(webhook.get("clientConfig") or {}, f"{field}.clientConfig")
    yield from condition_problems(scope, webhook.get("matchConditions") or (), f"{field}.matchConditions")
    yield from version_problems(webhook.get("admissionReviewVersions") or (), f"{field}.admissionReviewVersions")


MUTATING_WEBHOOKS, VALIDATING_WEBHOOKS = (
    Kind(GROUP, "v1", name, f"{name.lower()}s", WebhookConfiguration(), namespaced=False, categories=("api-extensions",))
    for name in ("MutatingWebhookConfiguration", "ValidatingWebhookConfiguration")
)
