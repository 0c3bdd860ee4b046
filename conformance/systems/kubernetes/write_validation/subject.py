"""What the engine must know of a controller to explain its writes: one `Subject`. The table of them is in subjects/.

A real sync depends on things that no log shows, such as the order of a map, a timer or its expectations. A subject reads such
choices from the logged requests of an `Attempt`, or lists them as `variants`, and passes them to the reference as arguments.
"""

from collections.abc import Callable, Generator, Hashable, Iterable, Mapping, Sequence
from typing import Any, NamedTuple

from kubeproof.conformance.systems.kubernetes.objects.partial import Field
from kubeproof.conformance.systems.kubernetes.write_validation.caches import Cache
from kubeproof.conformance.systems.kubernetes.write_validation.calls import Call
from kubeproof.conformance.systems.kubernetes.write_validation.store import Digest, Store
from kubeproof.impl.client.controller import Controller
from kubeproof.impl.client.requests import Object, Resource
from kubeproof.impl.client.view import Key

Steps = Generator[Any, Any, Any]
"""A sync of the reference. It yields requests and is sent their responses. Anything else that it yields is ignored."""


class Attempt(NamedTuple):
    """The arguments of one sync that might have sent `calls[0]`."""

    view: Cache
    key: Any
    now: float
    variant: Any
    calls: Sequence[Call]
    """The next logged writes for the key. It is empty when the engine looks for a write that never came."""
    earlier: Sequence[Call]
    """The writes of the last few syncs for the key."""

    def reconcile(self, controller: Controller, memory: Hashable = None) -> Steps:
        """Start a sync of a controller with these arguments."""
        return controller.reconcile(self.view, memory, self.key, self.now)


def find_own_key(call: Call, _store: Store) -> Iterable[Hashable]:
    """Return the key of the written object."""
    return (call.key,)


class Subject(NamedTuple):
    """A controller whose writes are explained."""

    name: str
    """Its name in results."""
    start: Callable[[Attempt], Steps]
    find_keys: Callable[[Call, Store], Iterable[Hashable]] = find_own_key
    """Returns the keys whose sync may have sent a write, the likeliest first."""
    sender: str = ""
    """The sender of its calls, if that is not its name."""
    claims: Callable[[Call], bool] = lambda _call: True
    """Whether a write of the sender is this controller's. The first subject of the table that claims a write gets it."""
    variants: Sequence[Any] = (None,)
    """The hidden states in which a sync may start, the usual one first."""
    awaits: Callable[[Any, Call, Cache], bool] = lambda _variant, _call, _cache: False
    """Whether a variant runs only when the cache has the effect of an earlier write for the key."""
    rereads: tuple[Resource, ...] = ()
    """The collections from which it gets objects anew in the middle of a sync."""
    digests: Mapping[Resource, Digest] = {}
    """All that it reads of the objects of a collection. Versions with equal digests are tried only once."""
    list_irrelevant: Callable[[Call, Object], Iterable[Field]] = lambda _call, _value: ()
    """Returns the fields of an object that a sync reads only after it has decided on a write, so that they may be unknown."""
    list_needed: Callable[[Call, Store], Iterable[tuple[Resource, Key]]] = lambda _call, _store: ()
    """Returns objects without which no sync sends a write. If no cache has one of them, the write is not searched for."""
    ignored: frozenset[str] = frozenset()
    """The names of fields that are not compared."""
    doubt: Callable[[Call], str] = lambda _call: ""
    """Returns why an unexplained write may be right nevertheless, as when it depends on a flag. It is then no violation."""
    watcher: Controller | None = None
    """If given, writes that never came are searched for each object that it syncs."""
    synced: Sequence[Resource] = ()
    """The collections of these objects. By default it is the first one that `watcher` watches."""
    make_key: Callable[[Resource, Key], Hashable] = lambda _resource, key: key
    """Returns the key under which such an object is synced."""
    get_poll_s: Callable[[Cache, Hashable], float] = lambda _cache, _key: 0
    """Returns how late the controller may notice that the time for a write has come."""
    cost: int = 1
    """How many usual syncs one of its own counts in the budget."""
    is_namespaced: bool = True
    """Whether all writes of a sync are in one namespace, so that namespaces can be explained separately."""
    has_stages: bool = False
    """Whether its variants are stages of one real sync, which share the version of the owner."""
    creates_opaquely: bool = False
    """Whether the content of its new objects comes from outside the cluster. A creation can then be checked without its body."""
    start_decided: Callable[[Attempt], Steps] | None = None
    """Replaces `start` in an incomplete recording, if unseen objects could lead to any decision. It takes the logged one."""
    longest_wait_s: float = 0
    """How long a sync may wait for a provider after it has read its cache. A write that fits such a wait is no violation."""
    usually_waits: Callable[[Call], bool] = lambda _call: False
    """Whether such a wait is usual before a write, and so explains it."""
    may_overtake: Callable[[Call], bool] = lambda _call: True
    """Whether a write may well follow its cause so quickly that it is logged first."""
