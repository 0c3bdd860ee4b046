"""Tells whether a chart uses a value, since Helm takes a misspelt key without complaint.

A right key need not change any object: it may repeat a default, or belong to a feature that is off. So the templates are read
first. They may also compute a key, so one that they do not name is unused only if the chart renders the same without it.
"""

import json
from collections.abc import Iterator
from contextlib import suppress
from functools import cached_property
from pathlib import Path
from typing import Any

from kubeproof.conformance.run.disk.outputs import make_scratch_folder
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.settings.names import is_misspelling, suggest_similar
from kubeproof.conformance.systems.kubernetes.inputs.helm.assignments import SET, Assignment
from kubeproof.conformance.systems.kubernetes.inputs.helm.charts import ChartStore, complete_chart
from kubeproof.conformance.systems.kubernetes.inputs.helm.values import Key, Mentions, read_mentions
from kubeproof.conformance.systems.kubernetes.inputs.parsing.yaml_bodies import NotYaml, convert_to_json
from kubeproof.conformance.systems.kubernetes.inputs.rendering.rendering import Chart, render_chart


class ValueUses:
    """A chart with the user's values. Its methods raise InvalidInput if it cannot be rendered, and LimitReached."""

    def __init__(self, chart: Chart, namespace: str | None, store: ChartStore | None, limits: Limits) -> None:
        self._chart = chart
        self._namespace = namespace
        self._store = store or ChartStore()
        self._limits = limits

    def uses_assignment(self, assignment: Assignment, *, may_render: bool = True) -> bool:
        """Return whether the chart has got an assignment, and may read its key."""
        given = self._chart.assignments
        if assignment not in given:
            return False
        others = [each for each in given if each.key != assignment.key]
        removal = assignment._replace(flag=SET, value="null")
        without = self._chart._replace(assignments=(*others, removal))
        return self._is_named(assignment.path) or (may_render and self._differs(without))

    def uses_file(self, file: str, *, may_render: bool = True) -> bool:
        """Return whether the chart has got a file of values, and may read one of its keys. An empty file asks for nothing."""
        chart = self._chart
        if file in chart.overriding:
            position = chart.overriding.index(file) + len(chart.inline) - len(chart.overriding)
            text = chart.inline[position].encode()
            without = chart._replace(inline=(*chart.inline[:position], *chart.inline[position + 1 :]))
        elif file in chart.values:
            text = Path(file).read_bytes() if Path(file).is_file() else b""  # Only Helm may read a pipe.
            without = chart._replace(values=tuple(other for other in chart.values if other != file))
        else:
            return False
        keys: list[Key] = []
        with suppress(NotYaml):  # Helm reports that.
            keys += _list_leaves(json.loads(convert_to_json(text)), ())
        return not keys or any(map(self._is_named, keys)) or (may_render and self._differs(without))

    def suggest_key(self, key: Key) -> str:
        """Return ", did you mean ...?" with the chart's keys that resemble one, or "" if it has none."""
        others = [other for other in self._mentions.declared if other != key[: len(other)]]
        return suggest_similar(".".join(key), sorted(map(".".join, others)))

    @cached_property
    def _mentions(self) -> Mentions:
        with make_scratch_folder() as scratch:
            return read_mentions(complete_chart(Path(self._chart.folder), Path(scratch, "chart"), self._store, self._limits))

    def _is_named(self, key: Key) -> bool:
        """Whether the templates name a key, or take a mapping above it and may find it there."""
        paths, fields, declared = self._mentions
        if any(path[: len(key)] == key for path in paths):
            return True
        above = [key[:length] for length in range(len(key))]
        if paths.isdisjoint(above):
            return False
        if key in declared or fields.issuperset(key[max(len(each) for each in above if each in paths) :]):
            return True
        return any(map(self._is_open, above)) and not any(is_misspelling(key[-1], field) for field in fields)

    def _is_open(self, mapping: Key) -> bool:
        """Whether a mapping has no fixed keys, as `podAnnotations` or `resources`: no template names one of its defaults."""
        paths, fields, declared = self._mentions
        own = {key for key in declared if key[:-1] == mapping}
        is_named = any(key[-1] in fields for key in own) or any(path[: len(mapping) + 1] in own for path in paths)
        return mapping in declared and (not own or (mapping in paths and not is_named))

    def _differs(self, other: Chart) -> bool:
        """Whether a variant of the chart renders other lines, apart from random ones such as those of passwords."""
        own, varied = self._render(self._chart), self._render(other)
        if len(own) != len(varied):
            return True
        changed = _find_changed(own, varied)
        return bool(changed) and not changed <= _find_changed(varied, self._render(other._replace(inline=(*other.inline, "{}"))))

    def _render(self, chart: Chart) -> list[bytes]:
        return render_chart(chart, self._limits, None, self._namespace, self._store).text.splitlines()


def _find_changed(first: list[bytes], second: list[bytes]) -> set[int]:
    return {number for number, (one, other) in enumerate(zip(first, second, strict=False)) if one != other}


def _list_leaves(value: Any, key: Key) -> Iterator[Key]:
    if isinstance(value, dict) and value:
        for field, member in value.items():
            yield from _list_leaves(member, (*key, field))
    elif key:
        yield key
