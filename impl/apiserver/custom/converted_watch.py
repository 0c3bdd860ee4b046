"""Watches of custom objects that a webhook converts."""

from collections import deque
from collections.abc import Callable
from typing import NamedTuple

from kubeproof.impl.apiserver.context import Context
from kubeproof.impl.apiserver.custom.conversion import converted
from kubeproof.impl.apiserver.errors import ApiError
from kubeproof.impl.apiserver.paths import Target
from kubeproof.impl.apiserver.storage import Change, Interest, ListOptions, Operation, WatchCache
from kubeproof.impl.apiserver.strategy import Object
from kubeproof.impl.apiserver.watch import PENDING_LIMIT, Event, Watch
from kubeproof.impl.apiserver.webhook_calls import Webhooks


class _Held(NamedTuple):
    """An object after and before a change."""

    value: Object | None
    previous: Object | None


class ConvertedWatch(Watch):
    """Holds back changes while it `is_behind`: whoever serves it then runs `catch_up`, one at a time.

    Selectors see the converted objects, since each version has its own selectable fields.
    """

    def __init__(
        self,
        cache: WatchCache,
        target: Target,
        options: ListOptions,
        show: Callable[[Event, str], Event],
        context: Context,
        *,
        has_bookmarks: bool,
    ) -> None:
        super().__init__(cache, target, options, show, has_bookmarks=has_bookmarks)
        self._context, self._interest = context, Interest(self._fields)
        self._held: deque[_Held] = deque()

    @property
    def is_behind(self) -> bool:
        """Whether there are changes that wait for the webhook."""
        return self._is_open and bool(self._held)

    def catch_up(self) -> Operation[None]:
        """Convert the changes that are held back. If that fails, the watch ends with an error."""
        held, kind = [*self._held], self._target.kind
        try:
            done = iter(
                (yield from converted(kind, [each for pair in held for each in pair if each], kind.api_version, self._context))
            )
        except ApiError as error:
            self.fail(error)
        else:
            for pair in held:
                self._held.popleft()
                self._note(self._event(*[next(done) if each else None for each in pair]))
        self.notify()

    def _take_change(self, change: Change) -> None:
        held, wanted = _Held(change.value, change.previous), self._target.kind.api_version
        is_ready = not self._held and all(each["apiVersion"] == wanted for each in held if each)
        if is_ready or self._context.webhooks is Webhooks.SKIPPED:
            super()._take_change(change)
            return
        if len(self._held) >= PENDING_LIMIT:
            self.close()
        else:
            self._held.append(held)
        self.notify()
