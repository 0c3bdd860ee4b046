"""Maps the writes of ServiceAccounts, and of the Secrets for their tokens, in logs to models/accounts.py."""

from __future__ import annotations

from kubeproof.conformance.refinement.judge import StepChecker
from kubeproof.conformance.systems.kubernetes.logs.specifications.mappings.cached import Cached, add_doubt, find_creation
from kubeproof.conformance.systems.kubernetes.logs.specifications.mappings.runs import Run, decide, follow, list_if
from kubeproof.conformance.systems.kubernetes.logs.specifications.oracle import WriteOracle
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, name, namespace, uid
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.states import make_object_key
from kubeproof.conformance.systems.kubernetes.objects.writes import CREATES, DELETES, REMOVES, Write
from kubeproof.conformance.systems.kubernetes.oracles.deciding import Decision
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import Proposal, Tuples
from kubeproof.models import accounts as spec

NEEDS = "a new default ServiceAccount, or writes of the token controller with the bodies of Secrets"
CHOICES = "the token controller may have looked up an account at any time since the creation of its Secret"
EDITED = "a Secret has named another account before, which the hypothesis unedited_secrets excludes"
ACCOUNTS = "serviceaccounts"
TOKEN_CONTROLLER = "tokens-controller"
_DEFAULT: Tuples = {spec.DEFAULT.symbol: [("default",)]}
_NAMED: Tuples = {**_DEFAULT, spec.name: [("account", "name"), ("predecessor", "name")], spec.requested: ["secret"]}


def _decide_account(checker: StepChecker, write: Write, _history: History) -> Decision | None:
    state: Tuples = {**_DEFAULT, spec.name: [("account", "default" if name(write.value) == "default" else "name")]}
    if write.new is None:
        return follow(
            checker, Run.of(spec.accounts, {**state, spec.created: ["account"]}, [("remove_account", {"a": "account"})])
        )
    if not write.creates:
        return None
    if write.actor == "service-account-controller":
        return decide(checker, [Run.of(spec.accounts, state, [("create_default", {"a": "account"})])])
    return follow(checker, Run.of(spec.accounts, state, [("create_account", {"a": "account"})]))


def _decide_secret(checker: StepChecker, write: Write, history: History) -> Decision | None:
    if write.actor == TOKEN_CONTROLLER and write.old:
        if write.deletes:
            return _decide_deletion(checker, write, history)
        is_filled = write.new and at(write.old, "data", "token") != at(write.new, "data", "token")
        return _decide_token(checker, write, history) if is_filled else None
    if write.value.get("type") != "kubernetes.io/service-account-token" or not (write.creates or write.new is None):
        return None
    return follow(
        checker, Run.of(spec.accounts, _DEFAULT, [("create_secret" if write.creates else "delete_secret", {"s": "secret"})])
    )


def _decide_token(checker: StepChecker, write: Write, history: History) -> Decision:
    """The controller annotates a Secret with the UID of the account whose token it writes."""
    given = _get_annotation(write.new, "uid")
    accounts = Cached(history, ACCOUNTS, (namespace(write.value), _get_annotation(write.old, "name")))
    is_named = _get_annotation(write.old, "uid") in ("", given) and any(account and uid(account) == given for account in accounts)
    state: Tuples = {
        **_NAMED,
        spec.created: ["account", "predecessor"],
        spec.names: list_if(is_named, ("secret", "account")),
        spec.token: list_if(at(write.old, "data", "token"), ("secret", "predecessor")),
    }
    decision = decide(checker, [Run.of(spec.accounts, state, [("fill", {"s": "secret", "a": "account"})])])
    secrets = Cached(history, write.kind, make_object_key(write.value))
    if decision.rejection and len({_get_annotation(each, "name") for each in secrets if each}) > 1:
        return decision._replace(caveat=EDITED)
    return add_doubt(decision, accounts)


def _decide_deletion(checker: StepChecker, write: Write, history: History) -> Decision:
    secrets = Cached(history, write.kind, make_object_key(write.value))
    versions = [secret for secret in secrets if secret and uid(secret) == uid(write.value)] or [write.value]
    runs = []
    read = [secrets]
    for its_name, its_uid in dict.fromkeys((_get_annotation(each, "name"), _get_annotation(each, "uid")) for each in versions):
        key = namespace(write.value), its_name
        accounts = Cached(history, ACCOUNTS, key, find_creation(write, history))
        read.append(accounts)
        stays = all(account and its_uid in ("", uid(account)) for account in accounts)
        runs += _explain_deletion(stays=stays, is_removed=key in history.account_removed_at and not (its_uid and stays))
    return add_doubt(decide(checker, runs), *read)


def _explain_deletion(*, stays: bool, is_removed: bool) -> list[Run]:
    """Return the runs for a Secret whose account `stays`, or of which a named one `is_removed`."""
    state: Tuples = {
        **_NAMED,
        spec.created: [*list_if(stays, "account"), *list_if(is_removed, "predecessor")],
        spec.removed: list_if(is_removed, "predecessor"),
        spec.names: [("secret", "account"), ("secret", "predecessor")],
    }
    swept: list[Proposal] = [("observe_removal", {"a": "predecessor"}), ("sweep", {"s": "secret", "a": "predecessor"})]
    orphaned: list[Proposal] = [("look_up", {"s": "secret"}), ("delete_orphan", {"s": "secret"})]
    ways = [swept] if is_removed else [orphaned, orphaned[1:], swept, swept[1:]]
    return [Run.of(spec.accounts, state, way) for way in ways]


def _get_annotation(secret: Object | None, field: str) -> str:
    return str(at(secret, "metadata", "annotations", f"kubernetes.io/service-account.{field}") or "")


ORACLES = (
    WriteOracle("accounts", _decide_account, NEEDS, (ACCOUNTS,), changes=(CREATES, DELETES, REMOVES), is_selective=True),
    WriteOracle("accounts", _decide_secret, NEEDS, ("secrets",), choices=CHOICES, is_selective=True),
)
