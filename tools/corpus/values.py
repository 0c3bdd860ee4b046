"""Draws values for the slots of the schema, and changes objects with them.

Nothing here knows what is valid. The reference's API server decides that, and a move that it rejects is drawn again.
"""

from collections.abc import Mapping, Sequence
from random import Random
from typing import Any

from kubeproof.conformance.systems.kubernetes.corpus.case import Object
from kubeproof.conformance.systems.kubernetes.corpus.families import KINDS
from kubeproof.conformance.systems.kubernetes.corpus.normal_form import OWN
from tools.corpus.material import ALPHABETS
from tools.corpus.reads import Reads, name_container
from tools.corpus.slots import ITEM, Path, Slot, get_root, list_fields

NOW = "{now}"
TIMES = (NOW, NOW, "{seconds ago 300}", "{seconds ago 7200}")
DURATIONS_S = (0, 1, 6, 22, 22, 40, 3600)
"""A timer that starts with a step expires in the middle of that step, of the next or of the one after it, or never."""
COUNTS = (0, 1, 1, 2, 2, 3, 4, 5)
WORDS = ("web", "other", "x")
ENTRIES = ("0", "1", "2", "3", "-1", "true", "x", "")
"""Labels and annotations mostly hold numbers and switches."""
DEPTH_MAX = 8
OPTIONAL_FIELDS = 2
"""A new struct has about so many fields that it does not need."""


class Values:
    """Draws for a cluster that has these objects, to which new values may refer."""

    def __init__(self, random: Random, reads: Reads, objects: Mapping[str, Object]) -> None:
        self._random = random
        self._reads = reads
        self._objects = objects

    def change(self, value: Object, path: Path) -> Object:
        """Return a copy of an object in which something at or below a path is set, replaced or removed."""
        changed: Object = self._change(value, get_root(path[0]), path[1:] or self._choose_key(value, get_root(path[0])))
        return changed

    def draw(self, slot: Slot, old: Any = None, depth: int = 0) -> Any:
        """Return a value for a slot, preferably another than the old one."""
        random, type_ = self._random, slot.type
        if type_.is_list:
            item = slot.enter(ITEM)
            assert item is not None
            return [self.draw(item, depth=depth + 1) for _ in range(random.choice((1, 1, 1, 2)))]
        if type_.is_map:
            return self._change({}, slot, self._choose_key({}, slot))
        examples = ALPHABETS.entries.get(slot.entry) if slot.entry else slot.look_up(ALPHABETS.examples)
        if type_.is_struct:
            if examples and isinstance(examples[0], dict) and random.random() < 0.8:
                return random.choice(examples)
            return self._draw_reference() if type_.name == "core.v1.ObjectReference" else self._draw_struct(slot, depth)
        choices = slot.enum or examples or self._list_scalars(slot, old)
        return random.choice([choice for choice in choices if choice != old] or choices)

    def _change(self, old: Any, slot: Slot, keys: Sequence[str]) -> Any:
        """Return the new value of a slot, or None to remove it."""
        random = self._random
        if not keys and old and isinstance(old, dict | list) and random.random() < 0.65:
            keys = self._choose_key(old, slot)
        if not keys:
            return None if old is not None and random.random() < 0.25 else self.draw(slot, old)
        child = slot.enter(keys[0])
        assert child is not None
        if slot.type.is_list:
            items = list(old or ())
            if not items or random.random() < 0.25:
                items.append(self.draw(child))
                if len(keys) == 1 or random.random() < 0.5:
                    return items
            index = random.randrange(len(items))
            items[index] = self._change(items[index], child, keys[1:])
            return [item for item in items if item is not None]
        if old is None:
            needs_more = any(field.is_required for field in slot.type.fields.values())
            old = self.draw(slot) if needs_more else {}
        new = old | {keys[0]: self._change(old.get(keys[0]), child, keys[1:])}
        return {key: value for key, value in new.items() if value is not None}

    def _choose_key(self, old: Any, slot: Slot) -> list[str]:
        """Return one key of a container, mostly one that the reference reads, or none if it can have none."""
        if slot.type.is_list:
            return [ITEM]
        read = self._reads.keys[name_container(slot)]
        if slot.type.is_map:
            groups = [read, sorted(old), slot.look_up(ALPHABETS.keys) or ["x"]]
        else:
            fields = list_fields(slot)
            groups = [[name for name in read if name in fields]] * 4 + [[*fields]]
        groups = [group for group in groups if group]
        return [self._random.choice(self._random.choice(groups))] if groups else []

    def _draw_struct(self, slot: Slot, depth: int) -> Object:
        fields = list_fields(slot)
        optional = self._reads.keys[name_container(slot)] or [*fields]
        share = OPTIONAL_FIELDS / (len(optional) + 1) if depth < DEPTH_MAX else 0
        value = {}
        for name, child in fields.items():
            if slot.type.fields[name].is_required or (name in optional and self._random.random() < share):
                value[name] = self.draw(child, depth=depth + 1)
        return value

    def _draw_reference(self) -> Object:
        """Return a reference to an object, or to a former one of that name."""
        key = self._random.choice([key for key in self._objects if "~" not in key] or ["Pod/other"])
        kind, _, name = key.partition("/")
        reference = {"apiVersion": KINDS[kind].api_version, "kind": kind, "namespace": OWN, "name": name}
        return reference | self._random.choice([{"uid": f"{{uid {key}}}"}] * 2 + [{"uid": "former"}, {}])

    def _list_scalars(self, slot: Slot, old: Any) -> Sequence[Any]:
        match slot.type.name:
            case "bool":
                return True, False
            case "int32" | "int64" if "Seconds" in slot.field:
                return DURATIONS_S
            case "int32" | "int64" | "IntOrString":
                return (*COUNTS, old - 1, old + 1) if isinstance(old, int) else COUNTS
            case "Time" | "MicroTime":
                return TIMES
            case "Quantity":
                return "0", "1", "2", "3"
        partners = [text for path in self._reads.partners[slot] for text in self._collect_texts(path)]
        groups = [self._reads.constants[slot]] * 3 + [partners] * 2 + [ENTRIES if slot.entry else WORDS]
        return self._random.choice([group for group in groups if group])

    def _collect_texts(self, path: Path) -> list[str]:
        """Return what the objects of the cluster have at a path."""
        found: list[Any] = [value for value in self._objects.values() if value["kind"] == path[0]]
        for key in path[1:]:
            if key == ITEM:
                found = [item for items in found for item in items]
            else:
                found = [value[key] for value in found if key in value]
        return found
