"""Impersonation: a user acts as another one (apiserver, pkg/endpoints/filters/impersonation)."""

from collections.abc import Iterator
from urllib.parse import unquote

from kubeproof.impl.apiserver.authorization.attributes import Attributes
from kubeproof.impl.apiserver.authorization.authorizer import Authorizer
from kubeproof.impl.apiserver.errors import bad_request
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.apiserver.names import LABEL, SUBDOMAIN
from kubeproof.impl.apiserver.registry.reviews import AUTHENTICATION
from kubeproof.impl.apiserver.users import ANONYMOUS, AUTHENTICATED, SERVICE_ACCOUNT, UNAUTHENTICATED, User, groups_of_accounts

PREFIX = "impersonate-"
EXTRA = f"{PREFIX}extra-"
SEPARATOR = "\n"
"""Joins the values of a repeated header. A comma cannot, since the names of groups may have commas."""


def acting_user(request: Request, sender: User, authorizer: Authorizer) -> User:
    """The user whom the headers of a request name, or else its sender. Raises ApiError."""
    if PREFIX not in " ".join(request.headers):  # the quickest test, as nearly all requests end here
        return sender
    headers = {name: value.split(SEPARATOR) for name, value in request.headers.items() if name.startswith(PREFIX)}
    name, uid = (headers.get(PREFIX + each, [""])[0] for each in ("user", "uid"))
    extra = {unquote(key.removeprefix(EXTRA)): tuple(values) for key, values in headers.items() if key.startswith(EXTRA)}
    wanted = User(name, uid, tuple(headers.get(f"{PREFIX}group", ())), extra)
    if not name:
        if wanted.groups or uid or extra:
            raise bad_request("requested groups, a uid or extra fields without impersonating a user")
        return sender
    for attributes in _needed(sender, wanted):
        authorizer.require(attributes)
    return _with_implied_groups(wanted)


def _needed(sender: User, wanted: User) -> Iterator[Attributes]:
    """Each part of the identity needs its own permission."""
    if account := _account(wanted.name):
        yield Attributes(sender, "impersonate", "", "serviceaccounts", namespace=account[0], name=account[1])
    else:
        yield Attributes(sender, "impersonate", "", "users", name=wanted.name)
    for group in wanted.groups:
        yield Attributes(sender, "impersonate", "", "groups", name=group)
    for key, values in wanted.extra.items():
        for value in values:
            yield Attributes(sender, "impersonate", AUTHENTICATION, "userextras", key, name=value)
    if wanted.uid:
        yield Attributes(sender, "impersonate", AUTHENTICATION, "uids", name=wanted.uid)


def _with_implied_groups(user: User) -> User:
    account = _account(user.name)
    groups = user.groups or (groups_of_accounts(account[0]) if account else ())
    implied = UNAUTHENTICATED if user.name == ANONYMOUS else AUTHENTICATED
    return user._replace(groups=groups if {implied, UNAUTHENTICATED} & {*groups} else (*groups, implied))


def _account(user: str) -> tuple[str, str] | None:
    """The namespace and the name of the service account that a user is; None for other users."""
    namespace, _, name = user.removeprefix(SERVICE_ACCOUNT).partition(":")
    is_account = user.startswith(SERVICE_ACCOUNT) and not LABEL.problem(namespace) and not SUBDOMAIN.problem(name)
    return (namespace, name) if is_account else None
