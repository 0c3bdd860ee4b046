"""Annotations that stand for numeric fields of older versions, which the server converts (pkg/apis/apps/v1/conversion.go)."""

from kubeproof.impl.apiserver.integers import parse_integer
from kubeproof.impl.apiserver.schema import NotDecodable
from kubeproof.impl.apiserver.strategy import Object


def normalize_annotation(value: Object, name: str) -> None:
    """Write an annotation as the number that it stands for, if an object has it. Raises NotDecodable."""
    annotations = value["metadata"].get("annotations") or {}
    if name not in annotations:
        return
    number = parse_integer(annotations[name])
    if number is None:
        raise NotDecodable(f"metadata.annotations[{name}]: expected an integer")
    annotations[name] = str(number)
