"""Translates a suggested fix into Helm values, such as `replicaCount: 2`.

The user of a chart cannot patch its rendered objects, and templates cannot be inverted. So `ValuesFinder` guesses: for each
changed field it looks for keys with a matching name among the chart's values, renders the chart with each candidate, and keeps
the first that produces the change. A key may change other things as well, so `suggestions` then explores what was actually
rendered.
"""

import json
import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import cached_property, partial
from pathlib import Path
from typing import Any, NamedTuple

import yaml

from kubeproof.conformance.manifests.explanations.patches import Changes, contains, derive_patch, overlay
from kubeproof.conformance.manifests.explanations.placeholders import Guesses
from kubeproof.conformance.manifests.explanations.remedies import BUDGET
from kubeproof.conformance.manifests.explanations.selectors import find_selected
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.inputs.helm.values import Key, read_keys
from kubeproof.conformance.systems.kubernetes.objects.confidential import conceal
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref, make_ref

GUESSES_MAX = 4
"""So many keys are tried for one field."""
RENDERINGS_MAX = 60
"""The most renderings of one chart, for all its violations together."""
STRATEGY = "strategy|updatestrategy|deploymentstrategy|strategytype"
NAMES = {"replicas": "replicas|replicacount", "strategy": STRATEGY, "updateStrategy": STRATEGY}
"""What charts call a field, in lower case, if not by its own name."""
BUDGET_NAMES = "pdb|(pod)?disruptionbudget"
SWITCHES = ("enabled", "create")

Objects = Mapping[Ref, Json]


class _Edit(NamedTuple):
    """A part of a change: the values that may make it, the likeliest first, and how to tell that it is made."""

    guesses: Sequence[Json]
    is_made: Callable[[Objects], bool]


class ValuesFinder:
    """Finds values for one chart. `render` returns its objects with further values, or raises InvalidInput."""

    def __init__(self, chart: Path, objects: Sequence[Json], render: Callable[[Json], Sequence[Json]], guesses: Guesses) -> None:
        self.guesses = guesses
        self._chart = chart
        self._objects = {make_ref(value): value for value in objects}
        self._render = render
        self._renderings: dict[str, Objects | None] = {}

    def find(self, changes: Changes) -> tuple[Json, Changes] | None:
        """Return values that make all these changes, and everything that they change. Raises LimitReached."""
        if not all(ref in self._objects or ref.kind == BUDGET for ref in changes):
            return None
        values: Json = {}
        objects: Objects = self._objects
        # The minimum of an autoscaler may bring the replicas with it, and they a budget.
        for ref in sorted(changes, key=lambda ref: (ref.kind != "HorizontalPodAutoscaler", ref.kind == BUDGET)):
            for edit in self._list_edits(ref, changes[ref]):
                if edit.is_made(objects):
                    continue
                found = self._try_guesses(edit, values)
                if found is None:
                    return None
                values, objects = found
        changed = [ref for ref in {**self._objects, **objects} if _strip(self._objects.get(ref)) != _strip(objects.get(ref))]
        return (values, {ref: objects.get(ref) for ref in changed}) if values else None

    @cached_property
    def _keys(self) -> dict[Key, Any]:
        return read_keys(self._chart)

    def _try_guesses(self, edit: _Edit, values: Json) -> tuple[Json, Objects] | None:
        for guess in edit.guesses[:GUESSES_MAX]:
            more = overlay(values, guess)
            objects = self._render_once(more)
            if objects is not None and edit.is_made(objects):
                return more, objects
        return None

    def _render_once(self, values: Json) -> Objects | None:
        key = json.dumps(values, sort_keys=True)
        if key not in self._renderings and len(self._renderings) < RENDERINGS_MAX:
            try:
                self._renderings[key] = {make_ref(rendered): rendered for rendered in self._render(values)}
            except InvalidInput:  # The chart or the API server rejects the guess.
                self._renderings[key] = None
        return self._renderings.get(key)

    def _list_edits(self, ref: Ref, new: Json | None) -> Iterator[_Edit]:
        old = self._objects.get(ref)
        if new is None:
            keys = self._find_keys(ref, BUDGET_NAMES)
            yield _Edit([_nest(key, self._switch(key, is_on=False)) for key in keys], lambda objects: ref not in objects)
        elif old is None:
            yield _Edit(self._guess_budget(ref, {"maxUnavailable": 1}), partial(self._has_budget, ref, new))
        elif ref.kind == BUDGET:
            patch = derive_patch(old["spec"], new["spec"])
            yield _Edit(self._guess_budget(ref, patch), partial(_has, ref, {"spec": patch}))
        else:
            for path, patch, whole in _list_fields(derive_patch(old, new), new, ()):
                keys = self._find_keys(ref, NAMES.get(path[-1], re.escape(path[-1].lower())))
                if conceal(whole, path) != whole:  # The values are printed, and must work as they are.
                    keys = []
                guesses = [_nest(key, self._adapt(key, overlay(whole, patch))) for key in keys]
                yield _Edit(guesses, partial(_has, ref, _nest(path, patch)))

    def _guess_budget(self, ref: Ref, spec: Json) -> list[Json]:
        guesses = []
        for key in self._find_keys(ref, f"{BUDGET_NAMES}|maxunavailable"):
            if key[-1] == "maxUnavailable":
                if "maxUnavailable" in spec and not re.search(f"{BUDGET_NAMES}|rollingupdate", "".join(key).lower()):
                    guesses.append(_nest(key, spec["maxUnavailable"]))
                continue
            own = {**spec}
            has_minimum = (*key, "minAvailable") in self._keys
            if "maxUnavailable" in spec and self._keys.get((*key, "minAvailable")):
                own["minAvailable"] = None
            switch = {} if ref in self._objects else self._switch(key, is_on=True)
            guesses.append(_nest(key, switch | own))
            if has_minimum and ref not in self._objects and (*key, "maxUnavailable") not in self._keys:
                guesses.append(_nest(key, switch | {"minAvailable": 1}))
        return guesses

    def _has_budget(self, ref: Ref, wanted: Json, objects: Objects) -> bool:
        """Return whether a new budget, whatever the chart calls it, protects the pods that the wanted one does."""
        workloads = find_selected(ref, {**objects, ref: wanted}).keys()
        for other, value in objects.items():
            if other.kind == BUDGET and other not in self._objects and workloads <= find_selected(other, objects).keys():
                return bool(value["spec"].get("maxUnavailable") or value["spec"].get("minAvailable"))
        return False

    def _switch(self, key: Key, *, is_on: bool) -> Json:
        """Return the values that turn a section of the chart on or off, such as `enabled: true`."""
        return {name: is_on for name in SWITCHES if (*key, name) in self._keys}

    def _adapt(self, key: Key, value: Any) -> Any:
        """Return a value in the form of the key's default. Charts take a strategy by its type, and other fields as text."""
        if not isinstance(self._keys.get(key), str) or not isinstance(value, dict | list):
            return value
        if isinstance(value, dict) and "type" in value:
            return value["type"]
        return yaml.safe_dump(json.loads(json.dumps(value)))

    def _find_keys(self, ref: Ref, pattern: str) -> list[Key]:
        """Return the keys that end with a name. Those come first whose other parts are in the name of the object."""
        name = _simplify(ref.name)
        keys = {key[: at + 1] for key in self._keys for at, part in enumerate(key) if re.fullmatch(pattern, part.lower())}

        def count_likeness(key: Key) -> int:
            return sum(len(part) if part in name else -1 for part in map(_simplify, key[:-1]))

        return sorted(keys, key=lambda key: (-count_likeness(key), key))


def _list_fields(patch: Json, new: Json, path: Key) -> Iterator[tuple[Key, Any, Any]]:
    """Yield each changed field of a specification or its pod template: its path, its patch and its new value."""
    for name, value in patch.items():
        if name in ("spec", "template") and isinstance(value, dict):
            yield from _list_fields(value, new[name], (*path, name))
        else:
            yield (*path, name), value, new.get(name)


def _has(ref: Ref, patch: Json, objects: Objects) -> bool:
    return contains(objects.get(ref), patch)


def _nest(key: Key, value: Any) -> Json:
    return {key[0]: _nest(key[1:], value) if key[1:] else value}


def _simplify(name: str) -> str:
    return re.sub(r"[^a-z0-9]", "", name.lower())


def _strip(value: Json | None) -> Json | None:
    """Return an object without the checksums in its template. Those of random secrets differ in each rendering."""
    metadata = ((value or {}).get("spec", {}).get("template") or {}).get("metadata")
    if not metadata:
        return value
    annotations = {name: None for name in metadata.get("annotations", {}) if "checksum" in name}
    stripped: Json = overlay(value, {"spec": {"template": {"metadata": {"annotations": annotations}}}})
    return stripped
