"""Gets a single file by its URL: manifests, a patch, values, or the archive of a chart."""

import shutil
from contextlib import suppress
from pathlib import Path

from kubeproof.conformance.systems.kubernetes.inputs.remote.addresses import Address
from kubeproof.conformance.systems.kubernetes.inputs.remote.archives import compute_digest, unpack
from kubeproof.conformance.systems.kubernetes.inputs.remote.curl import run_curl
from kubeproof.conformance.systems.kubernetes.inputs.remote.helm import guard_credentials, open_helm
from kubeproof.conformance.systems.kubernetes.inputs.remote.programs import ProgramError
from kubeproof.conformance.systems.kubernetes.inputs.remote.transfer import DownloadError, Transfer


def name_file(url: str) -> str:
    """Return the name of a file in its download. helmfile tells a template by its suffix."""
    return "content.yaml.gotmpl" if url.partition("?")[0].endswith(".gotmpl") else "content.yaml"


class WebFile:
    """A file, whose version is its digest."""

    def __init__(self, address: Address, transfer: Transfer, *, is_archive: bool = False) -> None:
        self.identity = f"file {address.anonymous_url} {is_archive}"
        self._address = address
        self._transfer = transfer
        self._is_archive = is_archive
        self._content = b""

    def resolve(self, _wanted: str, _kept: str | None, /) -> str:
        """Return the digest of the current content."""
        if self._address.scheme not in ("http", "https"):
            raise DownloadError("expected the URL of a file to start with http:// or https://")
        self._content = self._get()
        if not self._content:
            raise DownloadError("it is empty")
        if self._content.lstrip()[:20].lower().startswith((b"<!doctype html", b"<html")):
            raise DownloadError("it is a page of HTML")
        return compute_digest(self._content)

    def download(self, _version: str, target: Path, /) -> None:
        """Write that content into a folder."""
        if self._is_archive:
            unpack(self._content, target, self._transfer)
        else:
            (target / name_file(self._address.path)).write_bytes(self._content)

    def _get(self) -> bytes:
        """Try curl first, and then Helm, which may trust other certificates."""
        if not shutil.which("helm"):
            return run_curl(self._address, self._transfer)
        if shutil.which("curl"):
            with suppress(ProgramError):
                return run_curl(self._address, self._transfer)
        route = guard_credentials(self._address)._replace(
            advice="curl does not pass them on, so install it, or let it trust the hosts"
        )
        with open_helm(self._transfer, route) as helm:
            return helm.pull(self._address.url)
