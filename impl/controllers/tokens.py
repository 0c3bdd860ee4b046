"""Fills in Secrets that hold the token of a service account, and deletes those whose account is gone.

The API server issues the tokens; the real controller signs them itself, and without an end. See kubernetes,
pkg/controller/serviceaccount/tokens_controller.go.
"""

from base64 import b64encode
from collections.abc import Generator, Iterator
from functools import partial
from typing import NamedTuple

from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client.controller import Change, Controller, Watched, Work, sent, sent_unless_gone
from kubeproof.impl.client.requests import SECRETS, SERVICE_ACCOUNTS, Object, create, delete, get, replace
from kubeproof.impl.client.view import Key, View, by_namespace, key_of
from kubeproof.impl.controllers.bugs import Bugs
from kubeproof.impl.controllers.options import Options

TYPE = "kubernetes.io/service-account-token"
NAME, UID = "kubernetes.io/service-account.name", "kubernetes.io/service-account.uid"
LONGEST_S = 2**32


class Token(NamedTuple):
    """The key of a Secret, and the name of the account for which it is."""

    secret: Key
    account: str


def tokens(options: Options, bugs: Bugs) -> Controller:
    """The controller that adds `root_ca` to tokens."""
    certificate = b64encode(options.root_ca.encode()).decode()
    watches = (Watched(SECRETS, _token), Watched(SERVICE_ACCOUNTS, _tokens))
    return Controller("tokens-controller", watches, partial(_reconcile, certificate, bugs))


def _token(_view: View, change: Change) -> Iterator[Token]:
    account = _annotation(change.value, NAME)
    if change.value.get("type") == TYPE and account:
        yield Token(key_of(change.value), account)


def _tokens(view: View, change: Change) -> Iterator[Token]:
    """The tokens of an account that is gone."""
    namespace, name = key_of(change.value)
    if change.new is None:
        for each in view.select(SECRETS, by_namespace, namespace):
            if each.get("type") == TYPE and _annotation(each, NAME) == name:
                yield Token(key_of(each), name)


def _reconcile(certificate: str, bugs: Bugs, view: View, _memory: None, token: Token, _now: float) -> Work:
    secret = view.get(SECRETS, token.secret)
    account = yield from _account(view, token, _annotation(secret, UID) if secret else "", bugs)
    if secret is None:
        if account:
            yield from _forget(account, token.secret.name)
    elif account is None:
        yield from sent_unless_gone(delete(SECRETS.path(*token.secret), secret["metadata"]["uid"]))
    else:
        yield from _fill(secret, account, certificate)


def _account(view: View, token: Token, uid: str, bugs: Bugs) -> Generator[Request, Response, Object | None]:
    """The account of a token. Only the API server knows that there is none."""
    key = Key(token.secret.namespace, token.account)
    found = view.get(SERVICE_ACCOUNTS, key)
    if not _is_right(found, uid) and not bugs.unseen_accounts_missing:
        found = yield from sent_unless_gone(get(SERVICE_ACCOUNTS.path(*key)))
    return found if _is_right(found, uid) else None


def _is_right(account: Object | None, uid: str) -> bool:
    return account is not None and uid in ("", account["metadata"]["uid"])


def _fill(secret: Object, account: Object, certificate: str) -> Work:
    """Add what is missing: the token, the certificates and the namespace."""
    data, metadata = secret.get("data") or {}, secret["metadata"]
    wanted = {"ca.crt": certificate, "namespace": data.get("namespace") or b64encode(metadata["namespace"].encode()).decode()}
    if data.get("token") and data | wanted == data:
        return
    latest = yield from sent_unless_gone(get(SECRETS.path(*key_of(secret))))
    if latest is None or latest["metadata"]["resourceVersion"] != metadata["resourceVersion"]:
        return  # Its event is still to come (generateTokenIfNeeded).
    if not data.get("token"):
        reference = {"apiVersion": "v1", "kind": "Secret", "name": metadata["name"], "uid": metadata["uid"]}
        path = f"{SERVICE_ACCOUNTS.path(*key_of(account))}/token"
        issued = yield from sent(create(path, {"spec": {"expirationSeconds": LONGEST_S, "boundObjectRef": reference}}))
        wanted["token"] = b64encode(issued["status"]["token"].encode()).decode()
    annotations = metadata.get("annotations", {}) | {NAME: account["metadata"]["name"], UID: account["metadata"]["uid"]}
    filled = secret | {"metadata": metadata | {"annotations": annotations}, "data": data | wanted}
    yield from sent_unless_gone(replace(SECRETS.path(*key_of(secret)), filled))


def _forget(account: Object, secret: str) -> Work:
    """Remove a token that is gone from those that its account lists (removeSecretReference)."""
    path = SERVICE_ACCOUNTS.path(*key_of(account))
    latest = yield from sent_unless_gone(get(path))
    if latest is None or latest["metadata"]["uid"] != account["metadata"]["uid"]:
        return
    secrets = latest.get("secrets") or []
    left = [each for each in secrets if each.get("name") != secret]
    if left != secrets:
        yield from sent_unless_gone(replace(path, latest | {"secrets": left}))


def _annotation(value: Object, name: str) -> str:
    text: str = (value["metadata"].get("annotations") or {}).get(name, "")
    return text
