"""Turns the objects of a run into a form that is the same in every run, and the placeholders of a case into those of this run.

| placeholder | stands for |
|---|---|
| `zzns` | the namespace of the case. It also begins the names of its nodes, volumes and other objects without a namespace |
| `web-~` | a name that was generated from the prefix `web-` |
| `{uid Pod/a}`, `{uid Pod/a@2}` | the uid of the first object of that name, and of the second |
| `{hash 1}` | the hash of the first template for which a controller has made a revision |
| `{attachment HANDLE DRIVER NODE}` | the name of the VolumeAttachment of that disk and that node, which is a hash of the three |
| `{step 2}` | any time within that step |
| `{seconds ago 300}` | a time before the case began |
| `{day -1}` | the date of the day before the one on which it began, as the labels of a legacy token have it |
| `Y3JlZGVudGlhbA==` | a token or a certificate. It is valid in a Secret, as it is `credential` in base64 |
| `{minute 1}` | the minute after the one in which the case began, as the name of a CronJob's Job has it |
"""

import re
from base64 import b64encode
from bisect import bisect_right
from collections import Counter
from hashlib import sha256
from typing import Any

import msgspec

from kubeproof.conformance.systems.kubernetes.corpus.case import Object
from kubeproof.impl.client.times import seconds, timestamp
from kubeproof.impl.controllers.legacy_tokens import DAY_S

OWN = "zzns"
_OWN_IN_SECRET = b64encode(OWN.encode()).decode()
NO_UID = "00000000-0000-0000-0000-000000000000"
PREFIX_MAX, SUFFIX_LENGTH = 58, 5
HISTORY_S = 10**6
"""An earlier time is no placeholder's, and stays as it is."""
NEAR_DAYS = range(-9, 10)
"""Only these days have a placeholder."""
CREDENTIAL = "Y3JlZGVudGlhbA=="
CREDENTIAL_KEYS, CREDENTIAL_LENGTH_MIN = ("token", "ca.crt"), 40
"""A shorter value of these keys is one that the case has written."""
HASH_LABELS = {
    "ReplicaSet": ("pod-template-hash",),
    "ControllerRevision": ("controller.kubernetes.io/hash", "controller-revision-hash"),
}
OMITTED = frozenset({"resourceVersion", "managedFields", "message"})
"""Versions count the writes of all cases. The managers of fields are the API server's work, and messages are for people."""
USERS_MAPS = frozenset({"labels", "annotations", "data", "binaryData", "matchLabels", "nodeSelector", "selector"})
"""Users choose the keys of these maps, so none is omitted."""
OMITTED_ANNOTATION = "endpoints.kubernetes.io/last-change-trigger-time"
DESCRIPTION = "kubernetes.io/description"
"""Of this annotation, it only matters whether it has a text."""
UNORDERED = frozenset(
    {"conditions", "finalizers", "taints", "active", "succeeded", "failed"}
    | {"endpoints", "subsets", "addresses", "notReadyAddresses", "forZones", "volumesAttached"}
)
"""The order of these lists depends on that of a map, or on which worker was first."""
_CHOSEN = re.compile(
    r"(?P<uid>[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12})"
    r"|(?P<time>\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(?:\.\d+)?Z)"
    r'|(?<=")(?P<day>\d{4}-\d\d-\d\d)(?=")'
    r"|(?<=-)(?P<minute>[23]\d{7})\b"
    r"|(?P<address>10\.96\.\d+\.\d+)"
    r'|(?<=odePort":)(?P<port>\d+)'
)
_PLACEHOLDER = re.compile(r'\{(uid|hash|attachment) ([^{}"]+)\}|\{(step|seconds ago|minute|day) (-?\d{1,9})\}')


def encode(value: Any) -> str:
    """Return JSON that is equal for equal values."""
    return msgspec.json.encode(value, order="sorted").decode()


def differ_only_in_omitted(one: Object, other: Object) -> bool:
    """Whether two versions of an object are equal in all fields that are compared."""
    return bool(_tidy(one, frozenset()) == _tidy(other, frozenset()))


class Placeholders:
    """What the placeholders stand for in one run. Its owner appends the second at which each step starts to `starts`."""

    def __init__(self, namespace: str) -> None:
        self.starts: list[int] = []
        self._namespace = namespace
        self._namespace_in_secret = b64encode(namespace.encode()).decode()
        self._uids: dict[str, str] = {}
        self._incarnations = Counter[str]()
        self._generated: dict[str, str] = {}
        self._hashes: dict[str, str] = {}
        self._handles: set[str] = set()
        self._attachments: dict[str, str] = {}

    def learn(self, kind: str, value: Object) -> None:
        """Take note of the uid and the name of an object, unless it is known."""
        metadata = value["metadata"]
        if metadata["uid"] in self._uids:
            return
        if kind == "PersistentVolume" and "csi" in value["spec"]:
            self._handles.add(value["spec"]["csi"]["volumeHandle"])
        if kind == "VolumeAttachment":  # It does not name its handle. If none gives its name, that stays as it is.
            for handle in self._handles:
                self._name_attachment(f"{handle} {value['spec']['attacher']} {value['spec']['nodeName']}")
        name, labels, prefix = metadata["name"], metadata.get("labels") or {}, metadata.get("generateName", "")[:PREFIX_MAX]
        for hashed in (labels.get(label, "") for label in HASH_LABELS.get(kind, ())):
            if len(hashed) > SUFFIX_LENGTH and name.endswith(hashed):
                self._hashes.setdefault(hashed, f"{{hash {len(self._hashes) + 1}}}")
        if prefix and name[:-SUFFIX_LENGTH] == prefix:
            self._generated[name] = f"{prefix}~"
        # This name stands inside a placeholder, which cannot contain another.
        key = f"{kind}/{self._hide(name)}".replace("{", "(").replace("}", ")")
        if name not in self._generated:
            self._incarnations[key] += 1
        self._uids[metadata["uid"]] = f"{key}@{self._incarnations[key]}" if self._incarnations[key] > 1 else key

    def normalise(self, kind: str, value: Object) -> Object:
        """Return the normal form of an object."""
        metadata = dict(value["metadata"])
        if deadline := metadata.get("deletionTimestamp"):  # The end of a grace period may lie in a step that has not begun.
            metadata["deletionTimestamp"] = timestamp(seconds(deadline) - metadata.get("deletionGracePeriodSeconds", 0))
        if annotations := metadata.get("annotations"):
            kept = {name: text for name, text in annotations.items() if name != OMITTED_ANNOTATION}
            metadata["annotations"] = (kept | {DESCRIPTION: "text"} if kept.get(DESCRIPTION) else kept) or None
        if kind == "EndpointSlice":  # The controller batches changes, so the number of its writes varies.
            metadata.pop("generation", None)
        if kind in ("Secret", "ConfigMap") and (data := value.get("data")):
            long = [key for key in CREDENTIAL_KEYS if len(data.get(key, "")) >= CREDENTIAL_LENGTH_MIN]
            value = value | {"data": data | dict.fromkeys(long, CREDENTIAL)}
        text = self._hide(msgspec.json.encode(value | {"metadata": metadata, "kind": kind, "apiVersion": None}).decode())
        unordered = UNORDERED | {"ports"} if kind.startswith("Endpoint") else UNORDERED
        form: Object = _tidy(msgspec.json.decode(text), unordered)
        return form

    def fill(self, text: str) -> str:
        """Return a text with the values of this run in place of its placeholders."""
        text = _PLACEHOLDER.sub(self._find_value, text)
        return text.replace(OWN, self._namespace).replace(_OWN_IN_SECRET, self._namespace_in_secret)

    def _name_attachment(self, words: str) -> str:
        name = f"csi-{sha256(words.replace(' ', '').encode()).hexdigest()}"
        self._attachments[name] = f"{{attachment {words}}}"
        return name

    def _hide(self, text: str) -> str:
        text = _CHOSEN.sub(self._find_placeholder, text)
        for table in (self._generated, self._hashes, self._attachments):
            for actual, placeholder in table.items():
                text = text.replace(actual, placeholder)
        return text.replace(self._namespace, OWN).replace(self._namespace_in_secret, _OWN_IN_SECRET)

    def _find_placeholder(self, found: re.Match[str]) -> str:
        text = found[0]
        match found.lastgroup:
            case "uid":
                return f"{{uid {self._uids[text]}}}" if text in self._uids else text
            case "time":
                try:
                    time = int(seconds(text))
                except ValueError:  # A user's text may only look like a time.
                    return text
                if time >= self.starts[0]:
                    return f"{{step {bisect_right(self.starts, time) - 1}}}"
                return f"{{seconds ago {self.starts[0] - time}}}" if self.starts[0] - time < HISTORY_S else text
            case "day":
                return next((f"{{day {number}}}" for number in NEAR_DAYS if self._format_day(number) == text), text)
            case "minute":
                return f"{{minute {int(text) - self.starts[0] // 60}}}"
            case "address":
                return "10.96.0.0"
        return "30000"

    def _find_value(self, found: re.Match[str]) -> str:
        match found[1] or found[3]:
            case "uid":
                return next((uid for uid, key in self._uids.items() if key == found[2]), NO_UID)
            case "hash":
                return next((actual for actual, placeholder in self._hashes.items() if placeholder == found[0]), "unknown")
            case "attachment":
                return self._name_attachment(found[2].replace(OWN, self._namespace))
            case "minute":
                return str(self.starts[0] // 60 + int(found[4]))
            case "day":
                return self._format_day(int(found[4])) if int(found[4]) in NEAR_DAYS else found[0]
            case "step":
                return timestamp(self.starts[max(0, min(int(found[4]), len(self.starts) - 1))])
        return timestamp(self.starts[0] - int(found[4]))

    def _format_day(self, number: int) -> str:
        return timestamp(self.starts[0] + number * DAY_S).partition("T")[0]


def _tidy(value: Any, unordered: frozenset[str], name: str = "") -> Any:
    if type(value) is dict:
        omitted = () if name in USERS_MAPS else OMITTED
        return {key: _tidy(child, unordered, key) for key, child in value.items() if key not in omitted and child is not None}
    if type(value) is list:
        items = [_tidy(item, unordered) for item in value]
        return sorted(items, key=encode) if len(items) > 1 and name in unordered else items
    return value
