"""Replaces the nondeterministic values in an API server's responses by numbered placeholders.

UIDs, suffixes of generated names, cluster IPs and node ports differ in every run. To make recordings comparable, record.py
writes them as `<uid 2>`, `<suffix 1>`, `<ip 1>` and `<port 1>`. Each kind is numbered in order of first appearance, and the
fields of an object are visited in sorted order. An address or a port that the server draws again after it has freed it gets a
new placeholder (allocations.py).

Resource versions are numbered by rank: `v5` is the fifth lowest version of any object. A list, a table or a bookmark carries
the version of a whole state of the store: `v5+` is a state that includes version 5, but not yet 6.
"""

import re
from bisect import bisect_right
from collections.abc import Iterator, Sequence
from typing import Any

from kubeproof.conformance.record.kubernetes.allocations import Allocations
from kubeproof.impl.apiserver.metadata import GENERATED

Object = dict[str, Any]

UID = re.compile(r"[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}")
CLIENT_UID_PREFIX = "00000000-"
"""UIDs with this prefix come from requests, not from the server."""
ADDRESS = re.compile(r"\d+\.\d+\.(?!0\.[01]\b)\d+\.\d+")
"""A cluster IP that a server may allocate. The first of a range is that of dry runs, and the second that of `kubernetes`."""
NODE_PORT = re.compile(r"(?<=:)3\d{4}(?=/)")
PORT_FIELDS = ("nodePort", "healthCheckNodePort")
NODE_PORT_MAX = 32767
"""Dry runs return ports above this one, and always the same ones."""
VOLUME = re.compile(rf"(kube-api-access-)([{GENERATED}]{{5}})")
PREFIX_MAX = 58
"""The server shortens `generateName` to as many characters, and adds five of its own."""


class Numbering:
    """Assigns the placeholders of one recording.

    It takes all responses, in normal form, and the text of all requests. An address or port that occurs in a request was chosen
    by the client, and is kept.
    """

    def __init__(self, responses: Sequence[Any], requests_text: str) -> None:
        self._asked = requests_text
        self._versions = sorted({version for response in responses for version in _find_versions(response)})
        self._numbers: dict[str, dict[tuple[str, int], str]] = {}
        self._names: dict[str, str] = {}
        self._allocations = Allocations()
        self._addresses = {address for response in responses for address in _find_cluster_ips(response)}
        self._addresses -= set(ADDRESS.findall(requests_text))

    def substitute(self, value: Any, *, is_state: bool = False) -> Any:
        """Return a response, or a part of one, with placeholders. `is_state` says whether its version is that of a state."""
        if isinstance(value, dict):
            return self._substitute_object(value, is_state=is_state or _is_collection(value))
        if isinstance(value, list):
            return [self.substitute(item) for item in value]
        return self._substitute_text(value) if isinstance(value, str) else value

    def note_deletion(self, response: Any) -> None:
        """Note that a successful deletion with this response has freed the addresses and ports of its Services."""
        for part in _walk_objects(response):
            if "uid" in part and not part.get("finalizers"):  # These are metadata, or the details of a Status.
                self._allocations.free(str(part["uid"]))

    def _substitute_object(self, value: Object, *, is_state: bool) -> Object:
        if isinstance(metadata := value.get("metadata"), dict):
            self._note_name(metadata)
            self._note_allocations(metadata, value.get("spec"))
        result: Object = {}
        for name in sorted(value):
            child = value[name]
            if name == "metadata" and isinstance(child, dict):
                result[name] = self.substitute(child, is_state=is_state)
            elif name == "resourceVersion" and isinstance(child, str):
                result[name] = self._substitute_version(child, is_state=is_state)
            elif name == "object" and value.get("type") == "BOOKMARK":
                result[name] = self.substitute(child, is_state=True)
            elif name in PORT_FIELDS and self._is_chosen_port(child):
                result[name] = self._assign_placeholder("port", str(child))
            else:
                result[name] = self.substitute(child)
        return result

    def _is_chosen_port(self, value: Any) -> bool:
        return isinstance(value, int) and value <= NODE_PORT_MAX and str(value) not in self._asked

    def _assign_placeholder(self, sort: str, choice: str) -> str:
        known = self._numbers.setdefault(sort, {})
        return known.setdefault(self._allocations.identify(choice), f"<{sort} {len(known) + 1}>")

    def _substitute_version(self, text: str, *, is_state: bool) -> str:
        if not text.isdigit():
            return text
        count = bisect_right(self._versions, int(text))
        if is_state:
            return f"v{count}+"
        return f"v{count}" if count and self._versions[count - 1] == int(text) else text

    def _substitute_text(self, text: str) -> str:
        if text in self._names:
            return self._names[text]
        if text in self._addresses:
            return self._assign_placeholder("ip", text)
        text = NODE_PORT.sub(
            lambda found: found[0] if found[0] in self._asked else self._assign_placeholder("port", found[0]), text
        )
        text = VOLUME.sub(lambda found: found[1] + self._assign_placeholder("suffix", found[2]), text)
        return UID.sub(
            lambda found: found[0] if found[0].startswith(CLIENT_UID_PREFIX) else self._assign_placeholder("uid", found[0]), text
        )

    def _note_allocations(self, metadata: Object, spec: Any) -> None:
        """Note the addresses and ports that a stored version of a Service has."""
        version = str(metadata.get("resourceVersion"))
        if not (isinstance(spec, dict) and ("clusterIP" in spec or "externalName" in spec) and version.isdigit()):
            return
        uid = str(metadata.get("uid"))
        ports = {str(part[name]) for part in _walk_objects(spec) for name in PORT_FIELDS if name in part}
        self._allocations.observe(uid, int(version), {*_find_cluster_ips(spec), *ports})
        if metadata.get("deletionTimestamp") and not metadata.get("finalizers"):
            self._allocations.free(uid)

    def _note_name(self, metadata: Object) -> None:
        """Assign a placeholder to the name, if the server has derived it from `generateName`."""
        prefix = str(metadata.get("generateName") or "")[:PREFIX_MAX]
        name = str(metadata.get("name") or "")
        if prefix and name not in self._names and re.fullmatch(f"{re.escape(prefix)}[{GENERATED}]{{5}}", name):
            self._names[name] = prefix + self._assign_placeholder("suffix", name.removeprefix(prefix))


def _is_collection(value: Object) -> bool:
    """Whether it is a list or a table. A custom object may look like one, but it has a name."""
    if isinstance(metadata := value.get("metadata"), dict) and "name" in metadata:
        return False
    return "items" in value or value.get("kind") == "Table" or str(value.get("kind", "")).endswith("List")


def _walk_objects(value: Any) -> Iterator[Object]:
    """Yield all JSON objects in a value, outermost first, except lists, tables and the objects of bookmarks."""
    if isinstance(value, dict):
        if not _is_collection(value):
            yield value
        if value.get("type") == "BOOKMARK" and "object" in value:
            return
        for child in value.values():
            yield from _walk_objects(child)
    elif isinstance(value, list):
        for item in value:
            yield from _walk_objects(item)


def _find_versions(value: Any) -> Iterator[int]:
    """Yield the resource versions of all objects in a value."""
    for part in _walk_objects(value):
        metadata = part.get("metadata")
        if isinstance(metadata, dict) and str(metadata.get("resourceVersion", "")).isdigit():
            yield int(metadata["resourceVersion"])


def _find_cluster_ips(value: Any) -> Iterator[str]:
    """Yield the cluster IPs of Services that the server may have allocated."""
    for part in _walk_objects(value):
        candidates = [part.get("clusterIP")]
        if isinstance(part.get("clusterIPs"), list):
            candidates += part["clusterIPs"]
        for text in candidates:
            if isinstance(text, str) and ADDRESS.fullmatch(text):
                yield text
