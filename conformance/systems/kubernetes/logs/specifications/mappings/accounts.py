"""Maps the writes of ServiceAccounts, and of the Secrets for their tokens, in logs to models/accounts.py."""

from functools import partial

from kubeproof.conformance.refinement.judge import StepChecker
from kubeproof.conformance.systems.kubernetes.logs.history.history import Version
from kubeproof.conformance.systems.kubernetes.logs.specifications.caches import ANY_LAG
from kubeproof.conformance.systems.kubernetes.logs.specifications.mappings.cached import add_doubt, find_creation
from kubeproof.conformance.systems.kubernetes.logs.specifications.mappings.changes import CREATE, DELETE, SAME, Change, Changes
from kubeproof.conformance.systems.kubernetes.logs.specifications.mappings.runs import Run, decide, follow, list_if
from kubeproof.conformance.systems.kubernetes.logs.specifications.oracle import VersionOracle, WriteOracle
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, name, namespace, uid
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.states import make_object_key
from kubeproof.conformance.systems.kubernetes.objects.writes import CREATES, DELETES, REMOVES, Write
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import Proposal, Tuples
from kubeproof.conformance.systems.kubernetes.refinement.real_writes.deciding import Decision
from kubeproof.models import accounts as spec

NEEDS = "a new default ServiceAccount, or writes of the token controller with the bodies of Secrets"
CHOICES = f"the token controller may have looked up an account at any time since the creation of its Secret; {ANY_LAG}"
EDITED = "a Secret has named another account before, which the hypothesis unedited_secrets excludes"
ACCOUNTS = "serviceaccounts"
TOKEN_CONTROLLER = "tokens-controller"
TOKEN_TYPE = "kubernetes.io/service-account-token"
_DEFAULT: Tuples = {spec.DEFAULT.symbol: [("default",)]}
_NAMED: Tuples = {**_DEFAULT, spec.name: [("account", "name"), ("predecessor", "name")], spec.requested: ["secret"]}
_SWEPT: list[Proposal] = [("observe_removal", {"a": "predecessor"}), ("sweep", {"s": "secret", "a": "predecessor"})]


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
    if write.value.get("type") != TOKEN_TYPE or not (write.creates or write.new is None):
        return None
    return follow(
        checker, Run.of(spec.accounts, _DEFAULT, [("create_secret" if write.creates else "delete_secret", {"s": "secret"})])
    )


def _decide_token(checker: StepChecker, write: Write, history: History) -> Decision:
    """The controller annotates a Secret with the UID of the account whose token it writes."""
    given = _get_annotation(write.new, "uid")
    accounts = history.find_cached(ACCOUNTS, (namespace(write.value), _get_annotation(write.old, "name")))
    is_named = _get_annotation(write.old, "uid") in ("", given) and any(account and uid(account) == given for account in accounts)
    state: Tuples = {
        **_NAMED,
        spec.created: ["account", "predecessor"],
        spec.names: list_if(is_named, ("secret", "account")),
        spec.token: list_if(at(write.old, "data", "token"), ("secret", "predecessor")),
    }
    decision = decide(checker, [Run.of(spec.accounts, state, [("fill", {"s": "secret", "a": "account"})])])
    secrets = history.find_cached(write.kind, make_object_key(write.value))
    if decision.rejection and len({_get_annotation(each, "name") for each in secrets if each}) > 1:
        return decision._replace(caveat=EDITED)
    return add_doubt(decision, accounts)


def _decide_deletion(checker: StepChecker, write: Write, history: History) -> Decision:
    secrets = history.find_cached(write.kind, make_object_key(write.value))
    versions = [secret for secret in secrets if secret and uid(secret) == uid(write.value)] or [write.value]
    runs = []
    read = [secrets]
    for its_name, its_uid in dict.fromkeys((_get_annotation(each, "name"), _get_annotation(each, "uid")) for each in versions):
        key = namespace(write.value), its_name
        accounts = history.find_cached(ACCOUNTS, key, find_creation(write, history))
        read.append(accounts)
        stays = all(account and its_uid in ("", uid(account)) for account in accounts)
        runs += _explain_deletion(stays=stays, is_removed=key in history.account_removed_at and not (its_uid and stays))
    decision = decide(checker, runs)
    if decision.rejection and any(its_namespace == namespace(write.value) for its_namespace, _ in history.account_removed_at):
        decision = decide(checker, [*runs, _explain_stray_sweep()])
    return add_doubt(decision, *read)


def _explain_deletion(*, stays: bool, is_removed: bool) -> list[Run]:
    """Return the runs for a Secret whose account `stays`, or of which a named one `is_removed`."""
    state: Tuples = {
        **_NAMED,
        spec.created: [*list_if(stays, "account"), *list_if(is_removed, "predecessor")],
        spec.removed: list_if(is_removed, "predecessor"),
        spec.names: [("secret", "account"), ("secret", "predecessor")],
    }
    orphaned: list[Proposal] = [("look_up", {"s": "secret"}), ("delete_orphan", {"s": "secret"})]
    ways = [_SWEPT] if is_removed else [orphaned, orphaned[1:], _SWEPT, _SWEPT[1:]]
    return [Run.of(spec.accounts, state, way) for way in ways]


def _explain_stray_sweep() -> Run:
    """Return the run for a Secret that is deleted with an account which it does not name."""
    return Run.of(spec.accounts, {**_NAMED, spec.created: ["predecessor"], spec.removed: ["predecessor"]}, _SWEPT)


def _get_annotation(secret: Object | None, field: str) -> str:
    return str(at(secret, "metadata", "annotations", f"kubernetes.io/service-account.{field}") or "")


def _explain_account_change(change: Change) -> list[Run]:
    """Map what the API server checks of the creation and the removal of an account. That is the same for all senders."""
    if change.old is None or change.verb not in (CREATE, DELETE):
        return []
    stored = "account" if change.new.uid == SAME else "predecessor"
    state: Tuples = {
        **_DEFAULT,
        spec.name: [("account", "default"), ("predecessor", "default")],
        spec.created: [stored],
        spec.removed: list_if(change.was_removed, stored),
    }
    actions = ("create_account", "create_default") if change.verb == CREATE else ("remove_account",)
    return [Run.of(spec.accounts, state, [(action, {"a": "account"})]) for action in actions]


def _explain_secret_change(change: Change) -> list[Run]:
    if change.old is None or change.verb != CREATE:
        return []
    state: Tuples = {**_DEFAULT, spec.requested: list_if(change.new.uid == SAME, "secret")}
    return [Run.of(spec.accounts, state, [("create_secret", {"s": "secret"})])]


class _AccountChanges(Changes):
    """Adds only rejections to what the oracles of writes count."""

    resources = (ACCOUNTS,)
    counted = ()


class _TokenChanges(Changes):
    """Does the same for the Secrets of tokens."""

    resources = ("secrets",)
    counted = ()

    def changed(self, version: Version, known: Version | None) -> None:
        if TOKEN_TYPE.encode() in version.fullest.content:
            super().changed(version, known)


ORACLES = (
    VersionOracle("accounts", partial(_AccountChanges, _explain_account_change), NEEDS),
    VersionOracle("accounts", partial(_TokenChanges, _explain_secret_change), NEEDS),
    WriteOracle("accounts", _decide_account, NEEDS, (ACCOUNTS,), changes=(CREATES, DELETES, REMOVES), is_selective=True),
    WriteOracle("accounts", _decide_secret, NEEDS, ("secrets",), choices=CHOICES, is_selective=True),
)
