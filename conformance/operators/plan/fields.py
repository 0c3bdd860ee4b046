"""Reads the simple values of a plan, with errors that name the file, the line and the field."""

import json
import os
import re
from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

from kubeproof.conformance.operators.installation import default_namespace
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.names import explain_unknown_key
from kubeproof.conformance.serve.manifests import Manifest, read_manifests
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import Document, Origin
from kubeproof.conformance.systems.kubernetes.objects.confidential import conceal
from kubeproof.impl.apiserver.strategy import Object

Field = tuple[str | int, ...]


class FieldReader(NamedTuple):
    """Reads the parts of one plan. A `field` is the path of a value in the document, for error messages."""

    file: str
    origin: Origin
    namespace: str = ""
    """The default namespace of the plan's objects, or "" if the plan sets none."""

    def make_error(self, field: Field, problem: str) -> InvalidInput:
        path = format_field(field)
        return InvalidInput(self.file, self.origin.find_line(*field), f"{path}: {problem}" if path else problem)

    def require_unique_keys(self, field: Field, document: Document) -> None:
        """Reject duplicate keys. YAML keeps only the last, which would silently drop a step or an invariant."""
        keys = set()
        for key, member in document.iter_members():
            if key in keys:
                raise self.make_error((*field, key), "expected this key once, but it is repeated")
            keys.add(key)
            self.require_unique_keys((*field, key), member)

    def list_items(self, plan: Mapping[str, Any], key: str) -> list[tuple[Field, Any]]:
        value = plan.get(key)
        if not isinstance(value, list | None):
            return [((key,), value)]  # A key that takes a list also takes one value.
        return [((key, number), item) for number, item in enumerate(value or ())]

    def read_text(self, field: Field, value: Any, expected: str) -> str:
        if not (isinstance(value, str) and value and "\0" not in value):
            raise self.make_error(field, f"expected {expected}, got {describe_value(value)}")
        return value

    def read_name(self, field: Field, value: Any) -> str:
        if re.search(r"[/?#%\s]", self.read_text(field, value, "a name")):
            raise self.make_error(field, f"expected a name, got {describe_value(value)}")
        return str(value)

    def read_path(self, field: Field, value: Any) -> str:
        path = os.path.join(os.path.dirname(self.file) or os.curdir, self.read_text(field, value, "the name of a file or folder"))
        if not (os.path.isfile(path) or os.path.isdir(path)):
            raise self.make_error(field, f"expected a file or folder, relative to the plan, but there is no {path}")
        return path

    def read_mapping(self, field: Field, value: Any, keys: Sequence[str]) -> Object:
        if not isinstance(value, dict):
            raise self.make_error(field, f"expected a mapping with {', '.join(keys)}, got {describe_value(value)}")
        for key in value:
            if key not in keys:
                raise self.make_error((*field, key), explain_unknown_key(key, keys))
        return value

    def read_switch(self, field: Field, value: Any) -> bool:
        if not isinstance(value, bool):
            raise self.make_error(field, f"expected true or false, got {describe_value(value)}")
        return value

    def read_labels(self, field: Field, value: Any) -> dict[str, str]:
        if not (isinstance(value, dict) and all(isinstance(label, str) for label in value.values())):
            raise self.make_error(field, f"expected labels with texts as values, got {describe_value(value)}")
        return value

    def read_object(self, field: Field, value: Any) -> Object:
        if not isinstance(value, dict):
            raise self.make_error(field, f"expected an object or the name of its file, got {describe_value(value)}")
        metadata = value["metadata"] if isinstance(value.get("metadata"), dict) else {}
        self.read_text((*field, "apiVersion"), value.get("apiVersion"), "a group and version")
        self.read_name((*field, "kind"), value.get("kind"))
        self.read_name((*field, "metadata", "name"), metadata.get("name"))
        self.read_name((*field, "metadata", "namespace"), metadata.get("namespace") or "default")
        return default_namespace(value, self.namespace)

    def load_manifests(self, field: Field, value: Any) -> list[Manifest]:
        if isinstance(value, dict):
            return [Manifest(self.read_object(field, value), Origin(self.file, self.origin.find_line(*field)))]
        manifests = read_manifests([self.read_path(field, value)])
        return [manifest._replace(value=default_namespace(manifest.value, self.namespace)) for manifest in manifests]


def format_field(field: Field) -> str:
    """Return a path such as steps[0].create."""
    return "".join(f"[{key}]" if isinstance(key, int) else f".{key}" for key in field).removeprefix(".")


def describe_value(value: Any) -> str:
    """Quote the start of a value for an error."""
    return "nothing" if value is None else json.dumps(conceal(value), ensure_ascii=False)[:60]
