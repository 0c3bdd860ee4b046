"""Addresses of the API: what a path names (apiserver, pkg/endpoints/request/requestinfo.go)."""

from collections.abc import Iterable, Mapping
from typing import NamedTuple

from kubeproof.impl.apiserver.strategy import Kind


class Target(NamedTuple):
    """A collection, an object in it if `name` is given, or a subresource of the object."""

    kind: Kind
    namespace: str = ""
    name: str = ""
    subresource: str = ""
    is_watch: bool = False
    """The path is an old one, which says with /watch/ what others say in the query."""

    @property
    def key(self) -> str:
        """The key of the object, or of the collection, in storage: /pods/default/web."""
        return "/".join(("", self.kind.folder, *filter(None, (self.namespace, self.name))))

    @property
    def is_collection(self) -> bool:
        """Whether objects can be created and deleted here: a kind with namespaces needs one."""
        return not self.name and bool(self.namespace) == self.kind.namespaced


class Directory:
    """The kinds by their addresses."""

    def __init__(self, kinds: Iterable[Kind]) -> None:
        self._by_address: Mapping[tuple[str, str, str], Kind] = {(kind.group, kind.version, kind.plural): kind for kind in kinds}
        self.kinds = tuple(self._by_address.values())

    def is_of_group(self, path: str) -> bool:
        """Whether a path belongs to a built-in group, or lies below a custom object, though it may name nothing."""
        root, group, *_ = (*path.strip("/").split("/"), "")
        built_in = {kind.group for kind in self.kinds if kind.group and not kind.strategy.is_custom}
        outer = self.target(path.rpartition("/")[0])
        return root == "api" or (root == "apis" and group in built_in) or bool(outer and outer.name)

    def target(self, path: str) -> Target | None:
        """The target of a path such as /apis/apps/v1/namespaces/default/deployments/web/scale; None if it names nothing."""
        elements = path.strip("/").split("/")
        if "." in elements or ".." in elements:
            return None  # as names, they would lead to other keys
        if elements[0] == "api":
            elements.insert(1, "")
        if len(elements) < 4 or elements[0] not in ("api", "apis"):
            return None
        _, group, version, *rest = elements
        is_watch = rest[0] == "watch"
        rest = rest[is_watch:]
        namespace = ""
        if len(rest) > 2 and rest[0] == "namespaces" and (group, version, rest[2]) in self._by_address:
            namespace, rest = rest[1], rest[2:]
        kind = self._by_address.get((group, version, rest[0])) if rest else None
        if kind is None or len(rest) > 3 or bool(namespace) > kind.namespaced:
            return None
        name, subresource = rest[1] if len(rest) > 1 else "", rest[2] if len(rest) > 2 else ""
        if subresource and subresource not in (*kind.strategy.subresources, *kind.strategy.actions):
            return None
        return None if kind.namespaced and name and not namespace else Target(kind, namespace, name, subresource, is_watch)
