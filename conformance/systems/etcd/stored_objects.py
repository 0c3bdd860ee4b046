"""Recognizes the objects of Kubernetes among the values of etcd. They may be Secrets, so no result or trace repeats them."""

from collections.abc import Callable
from typing import Any

PROTOBUF_PREFIX = "k8s\0"


def is_stored_object(value: str) -> bool:
    """Whether a value is an object as kube-apiserver stores it: in protobuf, or in JSON if its kind is custom."""
    return value.startswith(PROTOBUF_PREFIX) or (value.startswith("{") and '"apiVersion":' in value)


def replace_stored_objects(value: Any, replace: Callable[[str], str], key: str = "") -> Any:
    """Return a part of a trace of etcd, with each object replaced as a whole."""
    if isinstance(value, dict):
        return {name: replace_stored_objects(child, replace, name) for name, child in value.items()}
    if isinstance(value, list):
        return [replace_stored_objects(item, replace) for item in value]
    return replace(value) if key == "value" and isinstance(value, str) and is_stored_object(value) else value
