"""Hashes in the names of what has been made from a pod template (pkg/controller/controller_utils.go, pkg/controller/history)."""

import json
from collections.abc import Callable
from functools import lru_cache

from kubeproof.impl.apiserver.metadata import GENERATED
from kubeproof.impl.client.requests import Object
from kubeproof.impl.controllers.template_text import text_of

PRIME, OFFSET = 0x01000193, 0x811C9DC5
"""Of the hash functions FNV-1 and FNV-1a with 32 bits."""

Hashed = Callable[[Object], Object]
"""Returns what is hashed in the place of a template. The rest of a template and its hash let one guess a password in it."""
TemplateHash = Callable[[Object, int | None], str]
"""Stands for `template_hash`. Kubernetes hashes a Go struct, so the result changes with each field that a release adds."""


def keep(template: Object) -> Object:
    """Hash the template as it is, as Kubernetes does."""
    return template


def template_hash(template: Object, collisions: int | None) -> str:
    """The hash of a pod template. `collisions` changes it when another object has the name already."""
    value, suffix = OFFSET, b"" if collisions is None else collisions.to_bytes(8, "little")
    for byte in text_of(template).encode() + suffix:
        value = (value ^ byte) * PRIME & 0xFFFFFFFF
    return _shown(value)


def revision_hash(data: Object, collisions: int) -> str:
    """The hash of the data of a ControllerRevision, as Go writes them."""
    text = json.dumps(data, sort_keys=True, separators=(",", ":"), ensure_ascii=False)
    for character in "<>&\u2028\u2029":
        text = text.replace(character, f"\\u{ord(character):04x}")
    return _hash_text(f"{text}{collisions}")


@lru_cache(maxsize=64)
def _hash_text(text: str) -> str:
    """FNV-1. It is slow in Python, and the search for a controller's cache repeats one sync hundreds of times."""
    value = OFFSET
    for byte in text.encode():
        value = value * PRIME & 0xFFFFFFFF ^ byte
    return _shown(value)


def _shown(number: int) -> str:
    """A number in the characters of generated names."""
    return "".join(GENERATED[ord(digit) % len(GENERATED)] for digit in str(number))
