"""Secret: data in base64, whose type says what there must be."""

import json
from base64 import b64decode, b64encode
from collections.abc import Iterator, Mapping

from kubeproof.impl.apiserver.errors import Cause, invalid_value, required, too_long
from kubeproof.impl.apiserver.registry.data import SIZE_MAX, immutable_problems, key_problems
from kubeproof.impl.apiserver.strategy import Kind, Object, Strategy

SERVICE_ACCOUNT = "kubernetes.io/service-account.name"
"""The annotation with the ServiceAccount that a token is for."""
SSH_KEY = "ssh-privatekey"
KEYS = {
    "kubernetes.io/dockercfg": (".dockercfg",),
    "kubernetes.io/dockerconfigjson": (".dockerconfigjson",),
    "kubernetes.io/ssh-auth": (SSH_KEY,),
    "kubernetes.io/tls": ("tls.crt", "tls.key"),
}
"""The keys that secrets of a type must have."""
JSON_KEYS = (".dockercfg", ".dockerconfigjson")


class SecretStrategy(Strategy):
    """`stringData` is only written: it is merged into `data`."""

    def default(self, value: Object) -> None:
        value["type"] = value.get("type") or "Opaque"
        if texts := value.pop("stringData", None):
            encoded = {key: b64encode(text.encode()).decode() for key, text in texts.items()}
            value["data"] = (value.get("data") or {}) | encoded

    def validate(self, value: Object, old: Object | None, subresource: str) -> Iterator[Cause]:  # noqa: ARG002
        data, type_ = value.get("data") or {}, value["type"]
        yield from key_problems("data", data)
        if sum(len(b64decode(text or "")) for text in data.values()) > SIZE_MAX:
            yield too_long("data", SIZE_MAX)
        for key in KEYS.get(type_, ()):
            if key not in data or (key == SSH_KEY and not data[key]):
                yield required(f"data[{key}]")
            elif key in JSON_KEYS and not is_json_object(b64decode(data[key] or "")):
                yield invalid_value(f"data[{key}]", "<secret contents redacted>", "expected a JSON object")
        if type_ == "kubernetes.io/basic-auth" and not {"username", "password"} & data.keys():
            yield from (required("data[username]"), required("data[password]"))
        annotations = value["metadata"].get("annotations") or {}
        if type_ == "kubernetes.io/service-account-token" and not annotations.get(SERVICE_ACCOUNT):
            yield required(f"metadata.annotations[{SERVICE_ACCOUNT}]")
        if old is not None and type_ != old["type"]:
            yield invalid_value("type", type_, "field is immutable")
        yield from immutable_problems(value, old, "data")

    def fields(self, value: Object) -> Mapping[str, str]:
        return {**super().fields(value), "type": value.get("type", "")}


def is_json_object(text: bytes) -> bool:
    """Whether the entry under one of JSON_KEYS is valid."""
    try:
        return isinstance(json.loads(text), dict | None)
    except ValueError:
        return False


SECRET = Kind("", "v1", "Secret", "secrets", SecretStrategy())
