"""Gets a chart from a repository with an index.yaml, by `helm repo update` and `helm pull`.

`helm pull --repo` would download the index for each chart, and send the credentials to whichever host the index names.
"""

import json
import shutil
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from urllib.parse import unquote

from kubeproof.conformance.systems.kubernetes.inputs.remote.addresses import Address, parse_address
from kubeproof.conformance.systems.kubernetes.inputs.remote.archives import compute_digest, unpack
from kubeproof.conformance.systems.kubernetes.inputs.remote.chart_versions import EXACT
from kubeproof.conformance.systems.kubernetes.inputs.remote.curl import run_curl
from kubeproof.conformance.systems.kubernetes.inputs.remote.helm import Helm, guard_credentials, open_helm
from kubeproof.conformance.systems.kubernetes.inputs.remote.helm_settings import find_repository, locate_repositories
from kubeproof.conformance.systems.kubernetes.inputs.remote.programs import ProgramError, Route
from kubeproof.conformance.systems.kubernetes.inputs.remote.transfer import DownloadError, Transfer
from kubeproof.conformance.systems.kubernetes.objects.references import Json

Indexes = dict[str, bytes | DownloadError]
"""The indexes that a run has requested, by the URLs of their repositories."""


class IndexedChart:
    """A chart in a repository. Its version is the digest of its archive."""

    def __init__(self, address: Address, transfer: Transfer, *, name: str, indexes: Indexes) -> None:
        self._address = address
        self._url = address.anonymous_url.rstrip("/")
        self.identity = f"indexed {self._url} {name}"
        self._transfer = transfer
        self._name = name
        self._indexes = indexes
        self._archive = b""
        self._known = find_repository(address)
        self._entry = self._known or _make_entry(address)

    def resolve(self, wanted: str, kept: str | None, /) -> str:
        """Return the digest of the latest version in a range."""
        index = self._get_index()
        # An archive has its version, so an index that lists the kept digest still has that archive for this version.
        if kept and EXACT.fullmatch(wanted) and kept.removeprefix("sha256:").encode() in index:
            return kept
        with self._open_helm() as helm:
            self._locate_index(helm).write_bytes(index)
            self._archive = helm.pull(f"{self._entry.get('name')}/{self._name}", f"--version={wanted}")
        return compute_digest(self._archive)

    def download(self, _version: str, target: Path, /) -> None:
        """Unpack that archive into a folder."""
        unpack(self._archive, target, self._transfer)

    def _get_index(self) -> bytes:
        if self._url not in self._indexes:
            try:
                self._indexes[self._url] = self._download_index()
            except DownloadError as error:
                self._indexes[self._url] = error
        index = self._indexes[self._url]
        if isinstance(index, DownloadError):
            raise index
        return index

    def _download_index(self) -> bytes:
        """Each run needs the index. So curl tries first, unless Helm has settings for it: Helm would parse all of it."""
        if not self._known and shutil.which("curl"):
            folder, mark, query = self._address.path.partition("?")
            index = self._address._replace(path=f"{folder.rstrip('/')}/index.yaml{mark}{query}")
            with suppress(ProgramError):
                return run_curl(index, self._transfer)
        with self._open_helm() as helm:
            helm.run("repo", "update", "--", str(self._entry.get("name")))
            if not self._locate_index(helm).exists():  # Helm 3 exits with 0 all the same.
                raise DownloadError("Helm cannot get the index of its repository")
            return self._locate_index(helm).read_bytes()

    def _locate_index(self, helm: Helm) -> Path:
        return helm.indexes / f"{self._entry.get('name')}-index.yaml"

    @contextmanager
    def _open_helm(self) -> Iterator[Helm]:
        with open_helm(self._transfer, self._choose_route()) as helm:
            if self._known:  # So its password is written nowhere else.
                helm.repositories.symlink_to(locate_repositories().absolute())
            else:
                helm.repositories.write_text(json.dumps({"repositories": [self._entry]}))
            yield helm

    def _choose_route(self) -> Route:
        if self._entry.get("pass_credentials_all"):
            return Route(self._address)
        own = parse_address(str(self._entry.get("url"))) or self._address
        route = guard_credentials(own, has_login=bool(self._entry.get("username")))
        return route._replace(advice="if it may, say so with `helm repo add --pass-credentials`")


def _make_entry(address: Address) -> Json:
    """Return what `helm repo add` would write. Helm sends a token without a password only if that stays in the URL."""
    user, _, password = address.user.partition(":")
    if not password:
        return {"name": "source", "url": address.url}
    return {"name": "source", "url": address.anonymous_url, "username": unquote(user), "password": unquote(password)}
