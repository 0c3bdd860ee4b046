"""Replaces the URLs and remote charts of a kustomization by downloaded copies, so that kustomize itself stays offline."""

import os
from pathlib import Path
from typing import Any

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.kubernetes.inputs.helm.charts import ChartName
from kubeproof.conformance.systems.kubernetes.inputs.kustomize.kustomizations import (
    PATHS,
    PLUGINS,
    REMOTE,
    RESOURCES,
    find_charts,
    read_path,
)
from kubeproof.conformance.systems.kubernetes.inputs.remote.downloads import Copy, Downloads
from kubeproof.conformance.systems.kubernetes.inputs.remote.transfer import DownloadError
from kubeproof.conformance.systems.kubernetes.objects.references import Json

DOWNLOADS_MAX = 200
"""A server could name further bases without end."""


class RemoteParts:
    """The downloads of one kustomization and of its bases."""

    def __init__(self, downloads: Downloads, limits: Limits) -> None:
        self._downloads = downloads
        self._limits = limits
        self.copies: dict[str | Path, Copy] = {}
        """The downloads by their URLs. A chart has the folder in which kustomize looks for it instead."""
        self.errors: dict[str | Path, DownloadError] = {}
        self.edited: dict[Path, Json] = {}
        """The kustomizations in which a URL has been replaced, by their folders."""

    @property
    def links(self) -> dict[Path, Path]:
        """The copy of each chart, by the resolved folder in which kustomize looks for it."""
        return {Path(os.path.realpath(key)): copy.path for key, copy in self.copies.items() if isinstance(key, Path)}

    @property
    def roots(self) -> set[Path]:
        """The folders that have the copies."""
        return {copy.root for copy in self.copies.values()}

    def has(self, path: Path) -> bool:
        """Whether a resolved path belongs to one of the downloads."""
        return any(map(path.is_relative_to, self.roots))

    def localize(self, folder: Path, kustomization: Json) -> Json:
        """Return a kustomization that names copies, as far as they can be had. Raises LimitReached."""
        for chart, entry in find_charts(folder, kustomization):
            if entry.get("repo") and not os.path.isdir(chart):
                wanted = name_chart(entry)
                try:
                    self.copies[chart] = self._downloads.fetch_chart(wanted.repository, wanted.name, wanted.version, self._limits)
                except DownloadError as error:
                    self.errors[chart] = error
        edited: Json = self._replace_urls(folder, kustomization, "")
        if edited != kustomization:
            self.edited[folder] = edited
        return edited

    def _replace_urls(self, folder: Path, value: Any, key: str) -> Any:
        if isinstance(value, dict) and key != "valuesinline":
            return {name: self._replace_urls(folder, child, name.casefold()) for name, child in value.items()}
        if isinstance(value, list):
            return [self._replace_urls(folder, child, key) for child in value]
        if not isinstance(value, str) or key not in (*RESOURCES, *PLUGINS, *PATHS):
            return value
        url = read_path(key, value)
        if not REMOTE.match(url):
            return value
        try:
            self.copies[url] = self._fetch(url, key)
        except DownloadError as error:
            self.errors[url] = error
            return value
        path = os.path.relpath(self.copies[url].path, folder)
        if key == "files":  # By default, the name of the file becomes the key.
            return (value.removesuffix(url) or f"{url.rpartition('/')[2]}=") + path
        return path

    def _fetch(self, url: str, key: str) -> Copy:
        if url not in self.copies and len(self.copies) >= DOWNLOADS_MAX:
            raise DownloadError(f"its kustomization has more than {DOWNLOADS_MAX} remote parts")
        if key in PATHS:
            return self._downloads.fetch_file(url, self._limits)
        return self._downloads.fetch_resource(url, self._limits)


def name_chart(entry: Json) -> ChartName:
    """Return the chart of a remote entry of `helmCharts`."""
    return ChartName(str(entry.get("name")), str(entry.get("version") or ""), str(entry["repo"]))
