"""Service accounts: a namespace has the account `default`, and a Secret for a token gets one or is deleted.

For one namespace, and any number of accounts, Secrets and crashes. A Secret of the type kubernetes.io/service-account-token names
its account by annotations: by name, and optionally by UID. The controllers' cache may lack any account, and has a removed one
until they observe the removal. So the token controller asks the API server before it takes an account for missing.

It does not ask when it observes a removal, and deletes all cached Secrets that name the account. That flaw of the release is
included: it can hit the Secret of a new account with the same name. Tokens of the TokenRequest API are not stored, and neither
they nor authentication are described.
"""

from typing import Any

from kubeproof.models.logic import (
    ANY,
    ENABLED,
    Action,
    Element,
    Formula,
    Hypothesis,
    Liveness,
    Release,
    Specification,
    View,
    exists,
    forall,
    those,
)
from kubeproof.models.logic.specification import Script, Steps


class Account(Element):
    """A ServiceAccount, by its UID."""


class Secret(Element):
    """A Secret for a token, by its UID."""


class Identity(Element):
    """The name of an object."""


UNEDITED = Hypothesis(
    "unedited_secrets", "users create Secrets without a token, and change neither that nor the annotations that name the account"
)
READS = Hypothesis("consistent_lookups", "a GET of an account returns its latest state", provable=True)
EVENTS = Hypothesis(
    "removals_delivered",
    "the informer reports the removal of each account; a real one can miss it when it lists again, if the account was never"
    " cached or was created again",
    unmet=True,
)
ACTIVE = Hypothesis("active_namespace", "the namespace is not being deleted, and no quota or webhook rejects a write for ever")
WRITABLE = Hypothesis("writable_secrets", "no Secret for a token is `immutable`, or has a finalizer that stays")
RETRIES = Hypothesis(
    "token_sync_succeeds",
    "the token controller has a signing key, and succeeds within 10 retries, after which it drops the work",
    unmet=True,
)

accounts = Specification(
    "accounts",
    "A namespace gets its default ServiceAccount, and a token Secret is kept until a ServiceAccount that it names is removed.",
    (Account, Secret, Identity),
    universes=({"account": 2, "secret": 1, "identity": 2}, {"account": 3, "secret": 2, "identity": 2}),
    hypotheses=(UNEDITED,),
    release=Release(
        "Kubernetes",
        unmet=(
            "If the informer lists again and so misses the removal of an account, its Secrets may stay, or the default account"
            " may stay missing.",
            "After 10 failed retries a Secret stays as it is until its next event.",
        ),
    ),
)

# ---- the store

name = accounts.function("account_name", Account, to=Identity, rigid=True, says="the account's name")
DEFAULT = accounts.constant("default", Identity, says="the name `default`")
created = accounts.relation("created", Account, says="the account was created, and may have been removed since")
removed = accounts.relation("removed", Account, says="the account was removed")

names = accounts.relation("names", Secret, Account, rigid=True, says="the annotations that the user has written fit the account")
requested = accounts.relation("requested", Secret, says="a user has created the Secret")
deleted = accounts.relation("deleted", Secret, says="the Secret was deleted")
token = accounts.relation("token", Secret, Account, says="the Secret has a token of the account, and its UID as an annotation")

# ---- the controllers

noticed = accounts.relation("noticed", Account, says="the controllers have observed the account's removal")
namespace_queued = accounts.relation("namespace_queued", says="the namespace is in the work queue")
queued = accounts.relation("queued", Secret, says="it is in the queue, or an event that puts it there is on its way")
orphaned = accounts.relation("orphaned", Secret, says="the API server has responded that its account does not exist")
doomed = accounts.relation("doomed", Secret, says="the removal of its account is in the queue")

# ---- history

had_account = accounts.relation(
    "had_account", Secret, Account, ghost=True, says="the Secret names the account, which existed when the Secret was created"
)
collected = accounts.relation("collected", Secret, ghost=True, says="the token controller has deleted it")

# ---- initially

accounts.init("accounts", namespace_queued() & forall(Account, lambda a: ~created(a) & ~removed(a) & ~noticed(a)))
accounts.init("secrets", forall(Secret, Account, lambda s, a: ~requested(s) & ~deleted(s) & ~token(s, a)))
accounts.init("queues", forall(Secret, lambda s: ~queued(s) & ~orphaned(s) & ~doomed(s)))
accounts.init("history", forall(Secret, Account, lambda s, a: ~had_account(s, a) & ~collected(s)))


def present(a: Any) -> Formula:
    return created(a) & ~removed(a)


def may_be_found(a: Any) -> Formula:
    """The store has the account, or the cache may."""
    return created(a) & ~noticed(a)


def is_stored(s: Any) -> Formula:
    return requested(s) & ~deleted(s)


def is_empty(s: Any) -> Formula:
    return forall(Account, lambda b: ~token(s, b))


def lacks_account(s: Any) -> Formula:
    """No account fits the annotations that the Secret has now."""
    return forall(Account, lambda a: (token(s, a) | (is_empty(s) & names(s, a))) >> ~present(a))


def store_account(do: Action, a: Any) -> None:
    do.require(~created(a), "new_uid")
    do.require(forall(Account, lambda b: present(b) >> (name(b) != name(a))), "name_is_free")
    do.add(created, a)


# ---- users


@accounts.action
def create_account(do: Action, a: Account) -> None:
    """A user creates an account."""
    store_account(do, a)


@accounts.action
def remove_account(do: Action, a: Account) -> None:
    """An account is removed. Until then the controllers ignore its deletionTimestamp."""
    do.require(created(a), "exists")
    do.add(removed, a)


@accounts.action
def create_secret(do: Action, s: Secret) -> None:
    """A user creates a Secret for a token."""
    do.require(~requested(s), "new_uid")
    do.add(requested, s)
    do.add(queued, s)
    do.set(had_account, lambda t, a: had_account(t, a) | ((t == s) & names(s, a) & present(a)))


@accounts.action
def delete_secret(do: Action, s: Secret) -> None:
    """A user or another controller, such as the cleaner of unused tokens, deletes a Secret."""
    do.add(deleted, s)


# ---- both controllers


@accounts.action
def restart(do: Action) -> None:
    """A new leader queues all that it lists. Requests of the former one may still be applied."""
    do.add(namespace_queued)
    do.set(queued, requested)
    do.remove(doomed, ANY)


@accounts.action
def observe_removal(do: Action, a: Account) -> None:
    """The removal of an account queues its namespace, and the deletion of the Secrets that were cached with its tokens."""
    do.require(removed(a), "is_removed")
    do.require(~noticed(a), "only_once")
    do.add(noticed, a)
    do.add(namespace_queued)
    do.set(doomed, lambda s: doomed(s) | (token(s, a) & ~queued(s)))


@accounts.action
def miss_removal(do: Action, a: Account) -> None:
    """The informer lists again, and reports no removal: it has never cached the account, or finds another one of that name."""
    do.violate(EVENTS)
    do.require(removed(a), "is_removed")
    do.add(noticed, a)


# ---- the service account controller


@accounts.action
def create_default(do: Action, a: Account) -> None:
    """The controller creates the default account."""
    do.require(name(a) == DEFAULT, "is_default")
    store_account(do, a)
    do.remove(namespace_queued)


@accounts.action
def find_default(do: Action, a: Account) -> None:
    """The controller has cached a default account, or the API server responds that one exists."""
    do.require((name(a) == DEFAULT) & may_be_found(a), "is_found")
    do.remove(namespace_queued)


# ---- the token controller


@accounts.action
def fill(do: Action, s: Secret, a: Account) -> None:
    """The controller writes a token for an account that it has found, and that may be removed by now. The write queues the Secret
    again."""
    do.require(names(s, a) & created(a), "is_named")
    do.require(is_stored(s), "exists")
    do.require(is_empty(s), "has_no_token")
    do.add(token, s, a)
    do.add(queued, s)


@accounts.action
def keep(do: Action, s: Secret, a: Account) -> None:
    """The controller finds the account of a Secret's token, and has nothing to do."""
    do.require(token(s, a) & may_be_found(a), "is_found")
    do.remove(queued, s)


@accounts.action
def look_up(do: Action, s: Secret) -> None:
    """The API server responds that a Secret's account does not exist, or has another UID than its annotation."""
    do.require(requested(s), "was_created")
    do.require(lacks_account(s), "not_found")
    do.add(orphaned, s)


@accounts.action
def delete_orphan(do: Action, s: Secret) -> None:
    """The controller deletes a Secret, by its UID, whose account the API server has not found."""
    do.require(orphaned(s), "was_looked_up")
    do.add(deleted, s)
    do.add(collected, s)


@accounts.action
def sweep(do: Action, s: Secret, a: Account) -> None:
    """The controller deletes a Secret, by its UID, that names a removed account. It may have cached it without its token."""
    do.require(noticed(a), "is_removed")
    do.require(names(s, a), "is_named")
    do.add(deleted, s)
    do.add(collected, s)


@accounts.action
def give_up(do: Action, s: Secret) -> None:
    """The controller drops its work on a Secret after the last retry."""
    do.violate(RETRIES)
    do.remove(queued, s)
    do.remove(doomed, s)


# The store checks the names. The update of a Secret has the resourceVersion at which the controller has found no token.
accounts.assume_guards("create_account.name_is_free", "create_default.name_is_free", "fill.has_no_token")

# ---- invariants


def has_lost_account(s: Any) -> Formula:
    return exists(Account, lambda b: names(s, b) & removed(b))


@accounts.invariant
def removals_are_real(a: Account) -> Formula:
    return (noticed(a) >> removed(a)) & (removed(a) >> created(a))


@accounts.invariant
def secrets_were_created(s: Secret, a: Account) -> Formula:
    return (orphaned(s) >> requested(s)) & (had_account(s, a) >> (names(s, a) & created(a)))


@accounts.invariant
def deletions_have_a_reason(s: Secret, a: Account) -> Formula:
    return ((orphaned(s) & had_account(s, a)) | (collected(s) & ~orphaned(s))) >> has_lost_account(s)


@accounts.invariant(assumes=[EVENTS])
def missing_default_is_queued() -> Formula:
    return namespace_queued() | exists(Account, lambda a: (name(a) == DEFAULT) & may_be_found(a))


@accounts.invariant(assumes=[EVENTS, RETRIES])
def wrong_secrets_are_queued(s: Secret) -> Formula:
    return (is_stored(s) & ~queued(s)) >> exists(Account, lambda a: token(s, a) & (noticed(a) >> doomed(s)))


# ---- promised properties

SOURCE = "Kubernetes, managing service accounts"


@accounts.invariant(source=f"{SOURCE}, token controller")
def token_is_of_named_account(s: Secret, a: Account, b: Account) -> Formula:
    """A Secret gets the token of only one ServiceAccount, which it names and which has existed. It never also gets that of a
    later one with the same name."""
    return token(s, a) >> (names(s, a) & created(a) & (token(s, b) >> (a == b)))


@accounts.corollary(using=["deletions_have_a_reason"], source=f"{SOURCE}; kubernetes#21706", assumes=(READS,))
def secrets_stay_with_account(s: Secret, a: Account) -> Formula:
    """The token controller deletes a Secret that was created for an existing account only if an account that it names is
    removed. Unless the user has given a UID, that may be an earlier account with the same name."""
    return (collected(s) & had_account(s, a)) >> has_lost_account(s)


accounts.needs_not("create_account.new_uid", "creating an account again changes nothing")
accounts.needs_not("create_account.name_is_free", "a Secret would get the token of either account")
accounts.needs_not("create_default.name_is_free", "only liveness needs it, so that the controller stops creating accounts")
accounts.needs_not("observe_removal.only_once", "only liveness needs it")
accounts.needs_not("fill.exists", "the token of a deleted Secret reaches no client")

# ---- liveness


def is_due(s: Any) -> Formula:
    return is_stored(s) & queued(s)


def is_unnoticed(a: Any) -> Formula:
    return removed(a) & ~noticed(a)


HAS_DEFAULT = exists(Account, lambda a: present(a) & (name(a) == DEFAULT))

accounts.in_use(Account, created)
accounts.in_use(Secret, requested)
live = Liveness(accounts)
live.stop("create_account", "remove_account", "create_secret", "restart")
live.assume("uids_remain", exists(Account, lambda a: ~created(a) & (name(a) == DEFAULT)), "there are infinitely many UIDs")
live.fair("observe_removal", "a", because="the watch delivers each removal")
live.fair("create_default", only=lambda: namespace_queued(), because="a leader runs, and retries")
live.settles(
    "default_account_exists",
    "Eventually a namespace that is not being deleted has the ServiceAccount `default`, even if that was deleted.",
    HAS_DEFAULT,
    rank=[those(~HAS_DEFAULT), those(Account, is_unnoticed)],
    helpful={"observe_removal": ENABLED, "create_default": lambda: ~HAS_DEFAULT & ~exists(Account, is_unnoticed)},
    source=f"{SOURCE}, ServiceAccount controller",
    assumes=(EVENTS, ACTIVE),
    using=["removals_are_real", "missing_default_is_queued"],
)
live.fair("fill", "s", only=lambda s, a: is_due(s) & present(a))
live.fair("look_up", "s", only=lambda s: is_due(s) & ~orphaned(s))
live.fair("delete_orphan", "s", only=lambda s: is_due(s) & lacks_account(s))
live.fair("sweep", "s", only=lambda s, a: is_stored(s) & doomed(s) & token(s, a))
live.settles(
    "removals_are_observed",
    "The controllers have observed all removals.",
    ~exists(Account, is_unnoticed),
    rank=[those(Account, is_unnoticed)],
    helpful={"observe_removal": ENABLED},
    using=["removals_are_real"],
)
live.settles(
    "tokens_converge",
    "Eventually each token Secret is deleted, or has the token of an account that exists.",
    forall(Secret, lambda s: is_stored(s) >> exists(Account, lambda a: token(s, a) & present(a))),
    rank=[
        those(Secret, is_stored),
        those(Secret, lambda s: is_stored(s) & is_empty(s)),
        those(Secret, lambda s: is_stored(s) & ~orphaned(s)),
    ],
    helpful=dict.fromkeys(("fill", "look_up", "delete_orphan", "sweep"), ENABLED),
    source=f"{SOURCE}, token controller",
    assumes=(EVENTS, ACTIVE, WRITABLE, RETRIES, READS),
    using=["removals_are_real", "wrong_secrets_are_queued", "token_is_of_named_account"],
)

# ---- pictures


@accounts.picture(Secret)
def draw_secret(view: View, s: object) -> str:
    """`names a1, token of a1, deleted`."""
    marks = {"queued": queued, "deleted": deleted, "by the controller": collected}
    state = [word for word, relation in marks.items() if view.holds(relation, s)]
    named = [f"names {a}" for a in view.those(names, s)]
    tokens = [f"token of {a}" for a in view.those(token, s)]
    return ", ".join([*named, *tokens, *state]) if view.holds(requested, s) else ""


# ---- witnesses

few = {"account": 3, "secret": 1, "identity": 2}
issued: Steps = ("create_default", "create_secret", "fill", "keep")
replaced: Steps = ("remove_account", "observe_removal", "create_default")

accounts.sometimes(
    "successor_loses_secret",
    "A flaw: an account is replaced, and the delayed event of its removal deletes a Secret that was created for its successor.",
    Script(("create_account", "remove_account", "create_account", "create_secret", "observe_removal", "sweep"), few),
    exists(Secret, Account, lambda s, a: collected(s) & had_account(s, a) & present(a)),
)
accounts.admits(
    "default_comes_back",
    "The default account is deleted, and created again.",
    Script(("create_default", *replaced), few),
    "default_account_exists",
)
accounts.admits(
    "token_goes_with_account",
    "An account is deleted, and then its Secret.",
    Script((*issued, *replaced, "sweep"), few),
    "tokens_converge",
)

# ---- mutants

accounts.needs(
    EVENTS,
    "The default account is created and deleted while the watch is broken, and stays missing.",
    breaks=("default_account_exists",),
    script=Script(("create_default", "remove_account", "miss_removal"), few),
)
accounts.needs(
    EVENTS,
    "An account is replaced while the watch is broken, and its Secret stays.",
    breaks=("tokens_converge",),
    script=Script((*issued, "remove_account", "create_account", "miss_removal"), few),
)
accounts.needs(
    RETRIES,
    "The controller fails to write a token until it gives up, and the Secret stays empty.",
    breaks=("tokens_converge",),
    script=Script(("create_default", "create_secret", "give_up"), few),
)
accounts.never(
    "kubernetes_21706",
    "The controller observes a Secret before its account, and deletes it.",
    breaks="secrets_stay_with_account",
    without=["look_up.not_found"],
    script=Script(("create_account", "create_secret", "look_up", "delete_orphan"), few, given=forall(Secret, Account, names)),
)
accounts.never(
    "token_of_successor",
    "An account is replaced, and the readers of its Secret get a token of the new one.",
    breaks="token_is_of_named_account",
    without=["fill.has_no_token"],
    script=Script((*issued, *replaced, "fill"), few, ends=exists(Secret, Account, lambda s, a: token(s, a) & present(a))),
)
accounts.never(
    "token_of_stranger",
    "A Secret gets the token of an account that it does not name.",
    breaks="token_is_of_named_account",
    without=["fill.is_named"],
    script=Script(("create_account", "create_secret", "fill"), few, given=~exists(Secret, Account, names)),
)
accounts.never(
    "default_stays_deleted",
    "The removal of the default account does not queue its namespace.",
    breaks="default_account_exists",
    forgets=["observe_removal.namespace_queued"],
    script=Script(("create_default", "remove_account", "observe_removal"), few),
)
accounts.never(
    "removal_is_ignored",
    "The removal of an account does not queue the deletion of its Secrets.",
    breaks="tokens_converge",
    forgets=["observe_removal.doomed"],
    script=Script((*issued, *replaced), few),
)
accounts.never(
    "removal_is_forgotten",
    "The leader crashes before it deletes the Secret of a removed account, and the next one waits for events.",
    breaks="tokens_converge",
    forgets=["restart.queued"],
    script=Script((*issued, "remove_account", "observe_removal", "restart", "create_default"), few),
)
accounts.never(
    "token_before_account",
    "A Secret gets a token, although no account has been created.",
    breaks="token_is_of_named_account",
    without=["fill.is_named"],
    script=Script(("create_secret", "fill"), few),
)
accounts.never(
    "secret_goes_with_stranger",
    "An account is removed, and the controller deletes the Secret of another one.",
    breaks="secrets_stay_with_account",
    without=["sweep.is_named"],
    script=Script(
        ("create_account", "create_account", "create_secret", "remove_account", "observe_removal", "sweep"),
        few,
        ends=forall(
            Secret, lambda s: exists(Account, lambda a: had_account(s, a)) & forall(Account, lambda a: names(s, a) >> present(a))
        ),
    ),
)
