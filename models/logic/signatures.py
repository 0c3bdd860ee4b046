"""Reads the parameters of a user's function. An annotation may name what is imported only under `TYPE_CHECKING`, or lazily."""

import inspect
from annotationlib import Format, ForwardRef
from collections.abc import Callable, Mapping


def read_parameters(function: Callable[..., object]) -> Mapping[str, inspect.Parameter]:
    """Return the parameters by their names. An annotation that cannot be evaluated is no error."""
    return inspect.signature(function, annotation_format=Format.FORWARDREF).parameters


def read_annotations(function: Callable[..., object], besides: str | None = None) -> dict[str, object]:
    """Return the annotation of each parameter except `besides`. These declare sorts and kinds, so they must have values."""
    annotations = {name: each.annotation for name, each in read_parameters(function).items() if name != besides}
    for name, annotation in annotations.items():
        if isinstance(annotation, str):
            annotation = ForwardRef(annotation, owner=inspect.unwrap(function))
        if isinstance(annotation, ForwardRef):
            annotations[name] = annotation.evaluate()
    return annotations
