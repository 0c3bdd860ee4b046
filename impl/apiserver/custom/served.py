"""All kinds that a server serves: the built-in ones, and those that CustomResourceDefinitions add."""

from collections.abc import Iterable
from typing import NamedTuple

from kubeproof.impl.apiserver.custom.definition import CUSTOM_RESOURCE_DEFINITION
from kubeproof.impl.apiserver.custom.resource import kinds_of
from kubeproof.impl.apiserver.discovery import Discovery
from kubeproof.impl.apiserver.paths import Directory
from kubeproof.impl.apiserver.storage import WatchCaches
from kubeproof.impl.apiserver.storage.objects import version_of
from kubeproof.impl.apiserver.strategy import Kind
from kubeproof.impl.release import Release

DEFINITIONS = f"/{CUSTOM_RESOURCE_DEFINITION.folder}/"


class Served(NamedTuple):
    """The kinds by their addresses, and the documents about them."""

    directory: Directory
    discovery: Discovery


class ServedKinds:
    """Follows the definitions that a server has seen."""

    def __init__(self, built_in: Iterable[Kind], release: Release) -> None:
        self._release = release
        self._built_in = tuple(built_in)
        self._custom: dict[str, tuple[Kind, ...]] = {}
        """The kinds of each definition, by its resourceVersion. They keep what they have compiled while others change."""
        self._version, self._served = -1, self._of(())

    def at(self, caches: WatchCaches) -> Served:
        """The kinds that are served now."""
        definitions = caches.of(DEFINITIONS)
        if definitions.changed_at != self._version:
            found = filter(None, map(definitions.get, definitions.keys(DEFINITIONS)))
            self._custom = {version_of(each): self._custom.get(version_of(each)) or tuple(kinds_of(each)) for each in found}
            self._version = definitions.changed_at
            self._served = self._of(kind for kinds in self._custom.values() for kind in kinds)
        return self._served

    def _of(self, custom: Iterable[Kind]) -> Served:
        directory = Directory((*custom, *self._built_in))
        return Served(directory, Discovery(directory.kinds, self._release))
