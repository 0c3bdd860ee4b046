"""An API server on a store of its own, where everything is answered at once."""

from collections.abc import Callable, Sequence
from random import Random

from kubeproof.impl.apiserver import storage
from kubeproof.impl.apiserver.access import OPEN, Access
from kubeproof.impl.apiserver.bootstrap import bootstrap
from kubeproof.impl.apiserver.bugs import AS_RELEASED, Bugs
from kubeproof.impl.apiserver.context import Context
from kubeproof.impl.apiserver.libraries import Libraries
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.apiserver.server import ApiServer
from kubeproof.impl.apiserver.settings import DEFAULT_SETTINGS, Settings
from kubeproof.impl.apiserver.webhook_calls import Webhooks
from kubeproof.impl.store import Server, StoreError
from kubeproof.impl.store.records import Event
from kubeproof.impl.store.requests import Request as StoreRequest
from kubeproof.impl.store.requests import Response as StoreResponse


class Alone:
    """A control plane without controllers. `now` returns the time as metadata shows it. It responds as the real server does.

    A subclass may override the hooks `before_access`, `after_write` and `update_caches`.
    """

    def __init__(
        self,
        now: Callable[[], str],
        random: Random,
        store: Server | None = None,
        bugs: Bugs = AS_RELEASED,
        libraries: Libraries | None = None,
        access: Access = OPEN,
        *,
        bootstraps: bool = True,
        settings: Settings = DEFAULT_SETTINGS,
    ) -> None:
        self._now, self._random, self._bugs, self._libraries = now, random, bugs, libraries
        self._access = access
        self._settings = settings
        self.store = store or Server.alone()
        self.restart()
        if bootstraps:
            self.bootstrap()

    def bootstrap(self) -> None:
        """Create the objects that every cluster has."""
        self.run(bootstrap(self.api, self.context()))

    def context(self, webhooks: Webhooks = Webhooks.SKIPPED) -> Context:
        """The context of a request that comes now."""
        return Context(self._now(), self._random, libraries=self._libraries, webhooks=webhooks)

    def handle(self, request: Request, webhooks: Webhooks = Webhooks.SKIPPED) -> Response:
        """Answer a request. The body of the answer to a watch is a Watch, whose events come with later requests."""
        return self.run(self.api.handle(request, self.context(webhooks)))

    def restart(self) -> None:
        """Start the API server anew: it forgets what it remembered for watches, and those that were open get nothing more."""
        caches = self.run(storage.WatchCaches.start(bugs=self._bugs))
        self.api = ApiServer(caches, bugs=self._bugs, access=self._access, settings=self._settings)

    def compact(self) -> None:
        """Forget all states of the store but the newest."""
        self.run(storage.compact(self.store.store.revision))

    def run[Result](self, operation: storage.Operation[Result]) -> Result:
        """Run an operation on the store."""
        return storage.run(operation, self.access_store)

    def before_access(self, request: StoreRequest) -> StoreResponse | StoreError | None:  # noqa: ARG002
        """Return what an operation gets instead of the response of the store, or None to let it access the store."""
        return None

    def after_write(self, events: Sequence[Event]) -> None:
        """Take the events of a write, before the operation resumes."""
        self.update_caches(events)

    def update_caches(self, events: Sequence[Event]) -> None:
        """Deliver events to the watch caches."""
        self.api.caches.observe(events, self.store.store.revision)

    def access_store(self, request: StoreRequest) -> StoreResponse | StoreError:
        """Send a request to the store, with the hooks."""
        if (replacement := self.before_access(request)) is not None:
            return replacement
        applied = self.store.do(request, 0)
        if applied.events:
            self.after_write(applied.events)
        return applied.answer
