"""Learns which fields the reference's components read, and with what they compare them.

An object has thousands of possible fields, of which a controller reads dozens. So a case is run once more with objects that
note each access, also to a field that they lack. The moves then change these fields, and set them to the compared values.
"""

import re
from collections import defaultdict
from functools import cache
from typing import Any

from kubeproof.conformance.systems.kubernetes.corpus.case import Case, Object
from kubeproof.conformance.systems.kubernetes.corpus.families import FAMILIES
from kubeproof.conformance.systems.kubernetes.corpus.reference import ReferenceRun
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.apiserver.watch import Event, Watch
from tools.corpus.branches import ROOT
from tools.corpus.material import RELEASE
from tools.corpus.slots import ITEM, Path, Slot, locate


class Reads:
    """What was learned so far. All lists are sorted, so that the order of the accesses decides nothing."""

    def __init__(self) -> None:
        self.paths: defaultdict[str, list[Path]] = defaultdict(list)
        """The paths that were read, by their kind."""
        self.keys: defaultdict[str, list[str]] = defaultdict(list)
        """The fields that were read of each struct, and the keys of each map, by `name_container`."""
        self.constants: defaultdict[Slot, list[str]] = defaultdict(list)
        self.partners: defaultdict[Slot, list[Path]] = defaultdict(list)
        """The paths with whose values each slot was compared."""

    def learn(self, case: Case) -> None:
        """Run a case, and take note of its accesses."""
        run = _SpiedRun(case.family)
        for actions in case.steps:
            run.begin()
            for action in actions:
                run.perform(action)
            run.finish()
        for path in run.accesses.paths:
            if locate(path) and (parent := locate(path[:-1])):
                _insert(self.paths[path[0]], path)
                _insert(self.keys[name_container(parent)], path[-1])
        for path, other in run.accesses.comparisons:
            slot = locate(path)
            if slot and isinstance(other, tuple):
                _insert(self.partners[slot], other)
            elif slot and other in _collect_literals():  # Any other text is a name or a hash of this run.
                _insert(self.constants[slot], other)


def name_container(slot: Slot) -> str:
    """Return the name under which the keys of a struct or a map are known."""
    return f"{slot.owner}.{slot.field}" if slot.type.is_map else slot.type.name


def _insert(items: list[Any], item: object) -> None:
    if item not in items:
        items.append(item)
        items.sort()


@cache
def _collect_literals() -> frozenset[str]:
    sources = [path for package in ("client", "controllers", "scheduler") for path in (ROOT / "impl" / package).rglob("*.py")]
    return frozenset(text for path in sources for text in re.findall(r'"([\w./-]*)"', path.read_text("utf-8")))


class _Accesses:
    def __init__(self) -> None:
        self.paths: set[Path] = set()
        self.comparisons: set[tuple[Path, Path | str]] = set()

    def spy_on(self, value: Any, path: Path) -> Any:
        """Return a value that is equal to this one, and reports here."""
        if type(value) is list:
            return [self.spy_on(item, (*path, ITEM)) for item in value]
        spy: _Text | _Mapping
        if type(value) is dict:
            spy = _Mapping({key: self.spy_on(child, (*path, key)) for key, child in value.items()})
        elif type(value) is str:
            spy = _Text(value)
        else:
            return value
        spy.accesses = self
        spy.path = path
        return spy


class _Text(str):
    accesses: _Accesses
    path: Path

    def __eq__(self, other: object) -> bool:
        if isinstance(other, str):
            self.accesses.comparisons.add((self.path, other.path if isinstance(other, _Text) else other))
        return super().__eq__(other)

    def __ne__(self, other: object) -> bool:
        return not self == other

    def __hash__(self) -> int:
        return super().__hash__()


class _Mapping(dict[str, Any]):
    accesses: _Accesses
    path: Path

    def __contains__(self, key: object) -> bool:
        if type(key) is str:
            self.accesses.paths.add((*self.path, key))
        return super().__contains__(key)

    def __getitem__(self, key: str) -> Any:
        if key not in self:
            raise KeyError(key)
        return super().__getitem__(key)

    def get(self, key: str, default: Any = None) -> Any:
        return super().__getitem__(key) if key in self else default

    def __or__(self, other: Any) -> Any:
        return self.accesses.spy_on({**self, **other}, self.path)


class _SpiedWatch:
    def __init__(self, watch: Watch, accesses: _Accesses) -> None:
        self.notify = watch.notify
        watch.notify = lambda: self.notify()
        self.close = watch.close
        self._watch = watch
        self._accesses = accesses

    @property
    def has_ended(self) -> bool:
        return self._watch.has_ended

    def take(self, now: str) -> list[Event]:
        return [event._replace(object=self._spy_on(event.object)) for event in self._watch.take(now)]

    def _spy_on(self, value: Object) -> Any:
        return self._accesses.spy_on(value, (value["kind"],))


class _SpiedRun(ReferenceRun):
    def __init__(self, family: str) -> None:
        super().__init__(FAMILIES[family], RELEASE)
        self.accesses = _Accesses()

    def serve(self, request: Request) -> Response:
        response = super().serve(request)
        if isinstance(response.body, Watch):
            return response._replace(body=_SpiedWatch(response.body, self.accesses))
        if request.method == "GET" and response.code == 200:
            return response._replace(body=self.accesses.spy_on(response.body, (response.body["kind"],)))
        return response
