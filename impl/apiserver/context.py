"""Context of a request besides the store: time, randomness, and its options."""

from dataclasses import dataclass, field
from random import Random

from kubeproof.impl.apiserver.authorization.authorizer import ALWAYS_ALLOW, Authorizer
from kubeproof.impl.apiserver.bugs import NO_BUGS, Bugs
from kubeproof.impl.apiserver.libraries import Libraries
from kubeproof.impl.apiserver.paths import Target
from kubeproof.impl.apiserver.settings import DEFAULT_SETTINGS, Settings
from kubeproof.impl.apiserver.storage import Operation
from kubeproof.impl.apiserver.strategy import Object
from kubeproof.impl.apiserver.users import ADMIN, User
from kubeproof.impl.apiserver.webhook_calls import Webhooks

SERVER = "kube-apiserver"


@dataclass(slots=True)
class Context:
    """`now` is the time as metadata shows it, 2026-01-31T12:00:00Z. `warnings` are returned with the response."""

    now: str
    random: Random
    dry_run: bool = False
    manager: str = SERVER
    """The program that writes, to which the fields belong that it changes."""
    field_validation: str = "Warn"
    """Treatment of unknown fields: Ignore, Warn or Strict."""
    warnings: list[str] = field(default_factory=list)
    user: User = ADMIN
    """The user of the request, after impersonation."""
    authorizer: Authorizer = ALWAYS_ALLOW
    admin_token_sha256: str = ""
    """The digest of the administrator's token, for TokenReviews."""
    is_simulated: bool = False
    """Whether the server is part of a simulated cluster, which has fewer controllers."""
    accepted_tokens: dict[tuple[str, ...], tuple[str, User, list[str]]] = field(default_factory=dict)
    """The tokens, with the audiences in question, that the server has accepted lately: until when, for whom, and for what."""
    bugs: Bugs = NO_BUGS
    settings: Settings = DEFAULT_SETTINGS
    awaited_version: int = 0
    """The version that the server must have seen for a better answer."""
    token_key: str = ""
    """The key with which a new cluster signs tokens, in hexadecimal. If it is empty, it comes from `random`."""
    libraries: Libraries | None = None
    """RE2 and CEL. Simulated and explored clusters have none."""
    webhooks: Webhooks = Webhooks.SKIPPED
    options: Object | None = None
    """The options that the client has given to a write, as webhooks and policies see them."""


@dataclass(frozen=True, slots=True)
class Write:
    """A creation (`old` is None), update or deletion (`value` is None) before it is stored."""

    target: Target
    value: Object | None
    old: Object | None
    undo: list[Operation[None]] = field(default_factory=list)
    """Takes back what plugins have written for this write, in case it is not stored."""


class Admission:
    """A plugin that may change a write, or raise ApiError (apiserver, pkg/admission). It may read the store.

    This one accepts everything as it is.
    """

    resources: tuple[str, ...] = ()
    """The resources whose writes it is called for. If there are none, it is called for every write."""

    def admit(self, write: Write, context: Context) -> Operation[None]:  # noqa: ARG002
        """Change the object, before it is validated."""
        return
        yield

    def validate(self, write: Write, context: Context) -> Operation[None]:  # noqa: ARG002
        """Accept the write as it is, or raise ApiError."""
        return
        yield

    def finish(self, write: Write, context: Context) -> Operation[None]:  # noqa: ARG002
        """Do what follows from a write that is stored."""
        return
        yield
