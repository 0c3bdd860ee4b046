"""Makes the checkout's memos remember the dependencies of each result, and note them again whenever it is used.

Otherwise only the first test that needs a result would seem to depend on the code that computes it.
"""

import functools
import os
import sys
from collections.abc import Callable
from typing import Any

from tools.selection.recording.recorder import CACHE_VARIABLE, Recorder, Work

KNOWN_STEPS = "conformance/explore/known_steps.py"
SHARED_CACHE = os.environ.get(CACHE_VARIABLE)


def watch_memos(recorder: Recorder) -> None:
    """Change `lru_cache`, with which `cache` is built, and `cached_property`."""
    _watch_caches(recorder)
    _watch_properties(recorder)


def bypass_shared_steps(known_steps: Any) -> None:
    """Let searches compute their steps, unless the test has a cache folder of its own.

    A search that reads its steps from the disk would execute nothing of the system that it explores.
    """

    def bypass(function: Callable[..., Any]) -> Callable[..., Any]:
        @functools.wraps(function)
        def call(*arguments: Any) -> Any:
            return 0 if os.environ.get("XDG_CACHE_HOME", "") == SHARED_CACHE else function(*arguments)

        return call

    known_steps.recall = bypass(known_steps.recall)
    known_steps.keep = bypass(known_steps.keep)


def _is_in_checkout(recorder: Recorder, function: object) -> bool:
    if isinstance(function, functools.partial):
        function = function.func
    module = sys.modules.get(getattr(function, "__module__", ""))
    file = getattr(module, "__file__", None)
    return file is not None and recorder.locate(file) is not None


def _watch_caches(recorder: Recorder) -> None:
    plain_lru_cache = functools.lru_cache
    replay = recorder.replay

    def decorate(function: Callable[..., Any], maxsize: int | None, typed: bool) -> Callable[..., Any]:
        if not _is_in_checkout(recorder, function):
            return plain_lru_cache(maxsize, typed)(function)
        cached = plain_lru_cache(maxsize, typed)(functools.partial(recorder.perform, function))

        @functools.wraps(function)
        def recall(*arguments: Any, **keywords: Any) -> Any:
            result, work = cached(*arguments, **keywords)
            replay(work)
            return result

        vars(recall).update(cache_clear=cached.cache_clear, cache_info=cached.cache_info)
        return recall

    def lru_cache(maxsize: Any = 128, typed: bool = False) -> Any:
        if callable(maxsize):  # It is used without parentheses.
            return lru_cache()(maxsize)
        return functools.partial(decorate, maxsize=maxsize, typed=typed)

    functools.lru_cache = lru_cache


def _watch_properties(recorder: Recorder) -> None:
    initialize_plainly = functools.cached_property.__init__
    replay = recorder.replay

    class RecordedProperty(functools.cached_property[Any]):
        """With `__set__`, Python asks the property also when the instance has the value."""

        attrname: str
        works: dict[int, Work]
        """By the address of the instance. An attribute of the instance would change its copies and comparisons."""

        def __get__(self, instance: Any, _owner: type | None = None) -> Any:
            if instance is None:
                return self
            values = instance.__dict__
            address = object.__hash__(instance)  # `id` would call the audit hook.
            if self.attrname not in values:
                result, self.works[address] = recorder.perform(self.func, instance)
                return values.setdefault(self.attrname, result)
            if work := self.works.get(address):
                replay(work)
            return values[self.attrname]

        def __set__(self, instance: object, value: object) -> None:
            instance.__dict__[self.attrname] = value

        def __delete__(self, instance: object) -> None:
            if self.attrname not in instance.__dict__:
                raise AttributeError(self.attrname)
            del instance.__dict__[self.attrname]

    def initialize(self: Any, func: Callable[..., Any]) -> None:
        initialize_plainly(self, func)
        if type(self) is functools.cached_property and _is_in_checkout(recorder, func):
            self.__class__ = RecordedProperty
            vars(self)["works"] = {}

    functools.cached_property.__init__ = initialize  # type: ignore[method-assign]
