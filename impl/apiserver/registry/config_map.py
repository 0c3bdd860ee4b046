"""ConfigMap: data for pods."""

from base64 import b64decode
from collections.abc import Iterator

from kubeproof.impl.apiserver.errors import Cause, invalid_value, too_long
from kubeproof.impl.apiserver.registry.data import SIZE_MAX, immutable_problems, key_problems
from kubeproof.impl.apiserver.strategy import Kind, Object, Strategy


class ConfigMapStrategy(Strategy):
    """Texts in `data`, anything in `binaryData`."""

    def validate(self, value: Object, old: Object | None, subresource: str) -> Iterator[Cause]:  # noqa: ARG002
        data, binary = value.get("data") or {}, value.get("binaryData") or {}
        yield from key_problems("data", data)
        yield from key_problems("binaryData", binary)
        for key in data.keys() & binary.keys():
            yield invalid_value(f"data[{key}]", key, "duplicate of key present in binaryData")
        size = sum(len((text or "").encode()) for text in data.values())
        if size + sum(len(b64decode(text or "")) for text in binary.values()) > SIZE_MAX:
            yield too_long("[]", SIZE_MAX)
        yield from immutable_problems(value, old, "data", "binaryData")


CONFIG_MAP = Kind("", "v1", "ConfigMap", "configmaps", ConfigMapStrategy(), short_names=("cm",))
