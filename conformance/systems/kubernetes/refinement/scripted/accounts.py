"""The refinement mapping from the controllers of service accounts and tokens in a script to models/accounts.py.

The deletion of a Secret with the token of a removed account is a `sweep`. Any other needs a lookup that finds no account (see
../abstraction.py). The queues stay unknown. When the cluster has converged they are empty, so the controllers must have found
the default account, and that of each token.
"""

from collections.abc import Iterator, Sequence
from itertools import product
from types import MappingProxyType

from kubeproof.conformance.refinement.maps import Progress
from kubeproof.conformance.systems.kubernetes.objects.fields import (
    Object,
    at,
    name,
    namespace,
    uid,
)
from kubeproof.conformance.systems.kubernetes.objects.states import DEFAULT
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import Abstraction, Elements, Proposal, Tuples
from kubeproof.conformance.systems.kubernetes.refinement.scripted.steps import build_script_mapping
from kubeproof.conformance.systems.kubernetes.rules.rule import CONVERGED
from kubeproof.conformance.systems.kubernetes.scripted.execution import CRASH, Step
from kubeproof.models import accounts as spec

ACCOUNTS = "serviceaccounts"
ACCOUNT_CONTROLLER = "service-account-controller"
TOKEN_CONTROLLER = "tokens-controller"


class Accounts(Abstraction):
    """Follows the namespace `default`, and identifies its accounts and Secrets by UID."""

    specification = spec.accounts
    kinds = (ACCOUNTS, "secrets")
    constants = MappingProxyType({spec.DEFAULT.symbol: "default"})
    progress = Progress(unneeded=frozenset({"uids_remain"}))

    def __init__(self, writes: Sequence[Write]) -> None:
        super().__init__(writes)
        self._accounts: dict[str, str] = {}
        """The name of each account that was created."""
        self._secrets: dict[str, Object] = {}
        """Each Secret as it was created."""
        self._tokens: dict[str, str] = {}
        self._removed: set[str] = set()
        self._noticed: set[str] = set()

    def list_uncovered(self) -> list[str]:
        secrets = [write for write in self.writes if _is_token(write.value)]
        if {namespace(write.value) for write in secrets} != {DEFAULT}:
            return ["scripts without Secrets for tokens, or with such in other namespaces than default"]
        if any(write.actor != TOKEN_CONTROLLER and write.new and (write.old or write.new.get("data")) for write in secrets):
            return ["scripts in which a user fills or edits the Secret of a token"]
        return []

    def compute_state(self) -> Tuples:
        return {
            spec.created: self._accounts,
            spec.removed: self._accounts.keys() & self._removed,
            spec.noticed: self._noticed,
            spec.requested: self._secrets,
            spec.deleted: self._secrets.keys() & self._removed,
            spec.token: self._tokens.items(),
        }

    def list_fixed_elements(self) -> Elements:
        return {spec.Identity: ["default", *self._accounts.values()]}

    def compute_rigid(self, _elements: Elements) -> Tuples:
        named = [
            (key, account)
            for (key, secret), (account, account_name) in product(self._secrets.items(), self._accounts.items())
            if _get_annotation(secret, "name") == account_name and _get_annotation(secret, "uid") in ("", account)
        ]
        return {spec.name: self._accounts.items(), spec.names: named}

    def follow(self, writes: Sequence[Write], step: Step) -> Iterator[Proposal]:
        yield from super().follow([write for write in writes if namespace(write.value) == DEFAULT], step)
        if step.name == CRASH:
            yield "restart", {}
        if step.name == CONVERGED:
            yield from self._observe_removals()
            defaults = [account for account, account_name in self._accounts.items() if account_name == "default"]
            yield from (("find_default", {"a": account}) for account in defaults[-1:])
            yield from (("keep", {"s": key, "a": account}) for key, account in self._tokens.items() if key not in self._removed)

    def explain(self, write: Write) -> Iterator[Proposal]:
        key = uid(write.value)
        if write.new is None:
            self._removed.add(key)
        if _is_token(write.value):
            yield from self._explain_secret(write, key)
        elif write.kind == ACCOUNTS and write.creates:
            self._accounts[key] = name(write.value)
            yield "create_default" if write.actor == ACCOUNT_CONTROLLER else "create_account", {"a": key}
        elif write.kind == ACCOUNTS and write.new is None:
            yield "remove_account", {"a": key}

    def _explain_secret(self, write: Write, key: str) -> Iterator[Proposal]:
        secret = {"s": key}
        if write.creates:
            self._secrets[key] = write.value
            yield "create_secret", secret
        elif write.new:
            if at(write.old, "data", "token") != at(write.new, "data", "token"):
                self._tokens[key] = _get_annotation(write.new, "uid")
                yield "fill", secret | {"a": self._tokens[key]}
        elif write.actor != TOKEN_CONTROLLER:
            yield "delete_secret", secret
        elif self._tokens.get(key) in self._removed:
            yield from self._observe_removals()
            yield "sweep", secret | {"a": self._tokens[key]}
        else:
            yield "look_up", secret
            yield "delete_orphan", secret

    def _observe_removals(self) -> Iterator[Proposal]:
        for account in sorted((self._accounts.keys() & self._removed) - self._noticed):
            self._noticed.add(account)
            yield "observe_removal", {"a": account}


def _is_token(value: Object) -> bool:
    return value.get("type") == "kubernetes.io/service-account-token"


def _get_annotation(secret: Object, field: str) -> str:
    return at(secret, "metadata", "annotations", f"kubernetes.io/service-account.{field}") or ""


TOKENS = build_script_mapping(Accounts)
