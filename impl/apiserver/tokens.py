"""Tokens of service accounts: JSON Web Tokens (kubernetes, pkg/serviceaccount/jwt.go and claims.go).

They are signed with a secret that is created with the first token and kept in the store, so that every API server accepts them.
The real server signs with a private key, which the standard library does not have.
"""

import hmac
import json
from base64 import urlsafe_b64decode, urlsafe_b64encode
from collections.abc import Collection
from datetime import datetime
from typing import Any

from kubeproof.impl.apiserver import storage
from kubeproof.impl.apiserver.context import Context
from kubeproof.impl.apiserver.metadata import later, new_uid
from kubeproof.impl.apiserver.storage import Operation
from kubeproof.impl.apiserver.strategy import Object
from kubeproof.impl.apiserver.users import AUTHENTICATED, SERVICE_ACCOUNT, User, groups_of_accounts

KEY = "/tokenkeys/hs256"
HEADER = {"alg": "HS256", "typ": "JWT"}
BOUND = {"pod": "pods", "secret": "secrets", "node": "nodes"}
"""Objects whose end is the end of a token that is bound to them."""
LEEWAY_S = 60
"""The time after the deletion of an object until its tokens are rejected."""
ACCEPTED_S = 10
EXTRA = "authentication.kubernetes.io/"


class InvalidToken(Exception):
    """The token is not accepted. The message is that of a TokenReview."""


def issue(account: Object, bound: Object, audiences: Collection[str], seconds: int, context: Context) -> Operation[str]:
    """A new token for a service account. `bound` has references to the objects that it is bound to, by their names in BOUND."""
    metadata, now = account["metadata"], _seconds(context.now)
    claims = {
        "aud": [*audiences],
        "exp": now + seconds,
        "iat": now,
        "iss": context.settings.issuer,
        "jti": new_uid(context.random),
        "kubernetes.io": {"namespace": metadata["namespace"], "serviceaccount": reference(account), **bound},
        "nbf": now,
        "sub": f"{SERVICE_ACCOUNT}{metadata['namespace']}:{metadata['name']}",
    }
    content = f"{_encoded(HEADER)}.{_encoded(claims)}"
    return f"{content}.{_signature(content, (yield from _key(context)))}"


def reference(value: Object) -> Object:
    """The name and the uid of an object, as tokens have them."""
    return {"name": value["metadata"]["name"], "uid": value["metadata"]["uid"]}


def user_of(token: str, audiences: Collection[str], context: Context) -> Operation[tuple[User, list[str]]]:
    """The user whom a token stands for, and for which of the audiences. Raises InvalidToken.

    A server does not check a token again that it has just accepted (apiserver, pkg/authentication/token/cache).
    """
    if (user := context.settings.static_tokens.get(token)) and (own := find_own(audiences, context)):
        return user, own
    accepted, key = context.accepted_tokens, (token, *audiences)
    for each in [each for each, (end, *_) in accepted.items() if end <= context.now]:
        del accepted[each]
    if key not in accepted:
        accepted[key] = later(context.now, ACCEPTED_S), *(yield from _checked(token, audiences, context))
    return accepted[key][1:]


def find_own(audiences: Collection[str], context: Context) -> list[str]:
    """Return those of the audiences that are the server's. A token that names none is valid for these."""
    return [audience for audience in context.settings.audiences if audience in audiences]


def is_signed(token: str, key: str) -> bool:
    """Whether a token was issued with this key."""
    content, _, signature = token.rpartition(".")
    return token.isascii() and hmac.compare_digest(signature, _signature(content, key))


def _checked(token: str, audiences: Collection[str], context: Context) -> Operation[tuple[User, list[str]]]:
    found = yield from storage.get(KEY, ignore_not_found=True)
    if not found or not is_signed(token, found["secret"]):
        raise InvalidToken("invalid bearer token")
    claims = json.loads(urlsafe_b64decode(token.split(".")[1] + "=="))
    common = [each for each in claims["aud"] if each in audiences]
    if not common:
        own, wanted = [" ".join(f'"{each}"' for each in names) for names in (claims["aud"], audiences)]
        raise _invalid(f"token audiences [{own}] is invalid for the target audiences [{wanted}]")
    if _seconds(context.now) > claims["exp"] + LEEWAY_S:
        raise _invalid("service account token has expired")
    yield from _require_present(claims["kubernetes.io"], context.now)
    return _user(claims), common


def _require_present(claims: Object, now: str) -> Operation[None]:
    """Raise InvalidToken if the service account or an object that the token is bound to is gone."""
    namespace, account = claims["namespace"], claims["serviceaccount"]
    found = yield from storage.get(f"/serviceaccounts/{namespace}/{account['name']}", ignore_not_found=True)
    if not found:
        raise _invalid(f'serviceaccounts "{account["name"]}" not found')
    if found["metadata"]["uid"] != account["uid"]:
        raise _invalid(f"service account UID ({found['metadata']['uid']}) does not match claim ({account['uid']})")
    if _is_gone(found, now):
        raise _invalid(f"service account {namespace}/{account['name']} has been deleted")
    for name, resource in BOUND.items():
        if name not in claims or (name == "node" and "pod" in claims):
            continue
        place = "" if name == "node" else f"/{namespace}"
        bound = yield from storage.get(f"/{resource}{place}/{claims[name]['name']}", ignore_not_found=True)
        if not bound or _is_gone(bound, now):
            raise _invalid("service account token has been invalidated")
        if bound["metadata"]["uid"] != claims[name]["uid"]:
            uids = bound["metadata"]["uid"], claims[name]["uid"]
            raise _invalid(f"{name} UID ({uids[0]}) does not match service account {name} ref claim ({uids[1]})")


def _invalid(problem: str) -> InvalidToken:
    return InvalidToken(f"[invalid bearer token, {problem}]")


def _is_gone(value: Object, now: str) -> bool:
    deleted = value["metadata"].get("deletionTimestamp")
    return bool(deleted) and _seconds(deleted) < _seconds(now) - LEEWAY_S


def _user(claims: Object) -> User:
    private = claims["kubernetes.io"]
    extra = {"credential-id": f"JTI={claims['jti']}"}
    for name in ("pod", "node"):
        if name in private:
            extra |= {f"{name}-name": private[name]["name"], f"{name}-uid": private[name].get("uid", "")}
    groups = (*groups_of_accounts(private["namespace"]), AUTHENTICATED)
    shown = {EXTRA + name: (value,) for name, value in extra.items() if value}
    return User(claims["sub"], private["serviceaccount"]["uid"], groups, shown)


def _key(context: Context) -> Operation[str]:
    """The key of the cluster, which the first token creates."""
    found = yield from storage.get(KEY, ignore_not_found=True)
    if not found:
        try:
            found = yield from storage.create(KEY, {"secret": context.token_key or f"{context.random.getrandbits(256):064x}"})
        except storage.AlreadyExists:
            found = yield from storage.get(KEY)
    return str(found["secret"])


def _signature(content: str, key: str) -> str:
    return urlsafe_b64encode(hmac.digest(bytes.fromhex(key), content.encode(), "sha256")).decode().rstrip("=")


def _encoded(value: Any) -> str:
    return urlsafe_b64encode(json.dumps(value, separators=(",", ":")).encode()).decode().rstrip("=")


def _seconds(time: str) -> int:
    return int(datetime.fromisoformat(time).timestamp())
