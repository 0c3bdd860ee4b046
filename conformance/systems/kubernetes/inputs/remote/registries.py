"""Gets a chart from a registry with `helm pull`, and with ORAS what Helm refuses: an artifact of Flux, or a tag like `latest`.

Both programs read the logins of `helm registry login` and `docker login`.
"""

import os
import re
import shutil
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from pathlib import Path

import msgspec

from kubeproof.conformance.run.disk.outputs import make_scratch_folder
from kubeproof.conformance.systems.kubernetes.inputs.remote.addresses import Address
from kubeproof.conformance.systems.kubernetes.inputs.remote.archives import compute_digest, unpack
from kubeproof.conformance.systems.kubernetes.inputs.remote.chart_versions import EXACT, NUMBERS, choose_version
from kubeproof.conformance.systems.kubernetes.inputs.remote.helm import open_helm
from kubeproof.conformance.systems.kubernetes.inputs.remote.helm_settings import locate_docker_logins, locate_logins
from kubeproof.conformance.systems.kubernetes.inputs.remote.programs import Program, ProgramError, Route
from kubeproof.conformance.systems.kubernetes.inputs.remote.transfer import DownloadError, Transfer

CHART_LAYER = "application/vnd.cncf.helm.chart.content.v1.tar+gzip"
DIGEST = re.compile(r"sha256:[0-9a-f]{64}$")
TAG = re.compile(r"\w[\w.+-]*", re.ASCII)
NO_TLS = "HTTP response to HTTPS client"
BEYOND_HELM = re.compile("improper constraint|locate a version|locate any tags|mediatype|number of descriptors")
"""What Helm says of a tag that is no strict version, or of an artifact that another program has pushed."""
INSTALL_ORAS = "install ORAS (https://oras.land) as `oras` on the PATH"


class _Layer(msgspec.Struct, rename="camel"):
    digest: str
    media_type: str = ""


class _Manifest(msgspec.Struct):
    layers: list[_Layer] = []


class Artifact:
    """Any artifact in a registry. Its version is the digest of its layer with a chart, or else of its first layer."""

    def __init__(self, address: Address, transfer: Transfer) -> None:
        self.identity = f"layer {address}"
        self._address = address
        self._name = f"{address.host}/{address.path.strip('/')}"
        self._transfer = transfer

    def resolve(self, wanted: str, _kept: str | None, /) -> str:
        """Return the digest for a tag, a range, or the digest of a manifest."""
        try:
            layers = msgspec.json.decode(self._fetch_manifest(wanted), type=_Manifest).layers
        except msgspec.DecodeError, UnicodeError, RecursionError:
            raise DownloadError("its manifest is malformed") from None
        layer = next((each for each in layers if each.media_type == CHART_LAYER), layers[0] if layers else None)
        if not (layer and DIGEST.match(layer.digest)):
            raise DownloadError("its manifest has no layer")
        return layer.digest

    def download(self, version: str, target: Path, /) -> None:
        """Unpack a layer into a folder."""
        unpack(self._run("blob", "fetch", "--output=-", f"{self._name}@{version}"), target, self._transfer)

    def _fetch_manifest(self, wanted: str) -> bytes:
        """A tag cannot have the plus of a version, so Helm writes an underscore."""
        fetch = partial(self._run, "manifest", "fetch")
        if digest := DIGEST.search(wanted):
            return fetch(f"{self._name}@{digest[0]}")
        if TAG.fullmatch(wanted):
            with suppress(ProgramError):
                return fetch(f"{self._name}:{wanted.replace('+', '_')}")
        tags = os.fsdecode(self._run("repo", "tags", self._name)).replace("_", "+").split()
        if version := choose_version(tags, wanted):
            return fetch(f"{self._name}:{version.replace('+', '_')}")
        raise DownloadError(f"{self._address.host} has no such tag")

    def _run(self, *arguments: str) -> bytes:
        if not shutil.which("oras"):
            raise DownloadError("Helm cannot pull an artifact of Flux", INSTALL_ORAS)
        logins = [f"--registry-config={file}" for file in (locate_logins(), locate_docker_logins()) if os.access(file, os.R_OK)]
        with make_scratch_folder() as scratch:
            logins = logins or [f"--registry-config={scratch}/config.json"]  # It stops if it cannot read its default.
            oras = Program("oras", os.environ, Path(scratch), self._transfer)

            def run(*options: str) -> str:
                return oras.download(lambda _: [*arguments, *logins, *options], Route(self._address))

            return os.fsencode(_try_both_protocols(self._address, run))


class RegistryChart(Artifact):
    """An artifact that has a chart. It needs ORAS only if Helm refuses it."""

    def __init__(self, address: Address, transfer: Transfer) -> None:
        super().__init__(address, transfer)
        self.identity = f"chart {address}"
        self._archive = b""

    def resolve(self, wanted: str, kept: str | None, /) -> str:
        """Return the digest for a tag, a range, or the digest of a manifest."""
        if kept and EXACT.fullmatch(wanted):
            with suppress(DownloadError):  # ORAS, if it is installed, needs only the manifest to confirm the cache.
                if super().resolve(wanted, kept) == kept:
                    return kept
        try:
            self._archive = self._pull_revision(wanted)
        except ProgramError as error:
            if not BEYOND_HELM.search(error.output):
                raise
            if not shutil.which("oras"):
                problem = "Helm finds no chart with this version"
                raise DownloadError(problem, f"if it has a tag like `latest`, or Flux has pushed it, {INSTALL_ORAS}") from None
            return super().resolve(wanted, kept)
        return compute_digest(self._archive)

    def download(self, version: str, target: Path, /) -> None:
        """Unpack the chart into a folder."""
        if self._archive:
            unpack(self._archive, target, self._transfer)
        else:
            super().download(version, target)

    def _pull_revision(self, wanted: str) -> bytes:
        if digest := DIGEST.search(wanted):
            return self._pull(f"{self._address}@{digest[0]}", "")
        if (numbers := NUMBERS.fullmatch(wanted)) and not numbers[3]:  # Helm takes 1.2 only for a tag, and Flux for a range.
            with suppress(ProgramError):
                return self._pull(str(self._address), wanted)
            wanted += ".x"
        return self._pull(str(self._address), wanted.replace("_", "+"))

    def _pull(self, reference: str, version: str) -> bytes:
        with open_helm(self._transfer, Route(self._address)) as helm:
            return _try_both_protocols(self._address, partial(helm.pull, reference, f"--version={version}"))


def _try_both_protocols[T](address: Address, run: Callable[..., T]) -> T:
    """Run a program, which takes further options. Like Docker, let only a registry on loopback do without TLS."""
    try:
        return run()
    except ProgramError as error:
        if address.is_loopback and NO_TLS in error.output:
            return run("--plain-http")
        raise
