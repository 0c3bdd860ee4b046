"""Runs Helm for a download. It has the user's logins, but caches of its own, and no plugin that a server could name."""

import os
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from kubeproof.conformance.run.disk.outputs import make_scratch_folder
from kubeproof.conformance.systems.kubernetes.inputs.remote.addresses import Address
from kubeproof.conformance.systems.kubernetes.inputs.remote.helm_settings import locate_docker_logins, locate_logins
from kubeproof.conformance.systems.kubernetes.inputs.remote.programs import Program, Route
from kubeproof.conformance.systems.kubernetes.inputs.remote.transfer import Transfer


class Helm:
    """Helm with a temporary folder. Its methods raise DownloadError, OSError and LimitReached."""

    def __init__(self, folder: Path, transfer: Transfer, route: Route) -> None:
        self.repositories = folder / "repositories.yaml"
        """The file that it reads instead of the user's repositories."""
        self.indexes = folder / "indexes"
        self.indexes.mkdir()
        self._pulled = folder / "pulled"
        self._pulled.mkdir()
        variables = {
            "HELM_REPOSITORY_CONFIG": str(self.repositories),
            "HELM_REPOSITORY_CACHE": str(self.indexes),
            "HELM_CONTENT_CACHE": str(folder / "content"),
            "HELM_PLUGINS": str(folder / "plugins"),
            "KUBECONFIG": os.devnull,
            "GOGC": "400",
        }
        # Helm stops if it may not read these files, as under another user's HOME, even if the host needs no login.
        for name, file in ("HELM_REGISTRY_CONFIG", locate_logins()), ("DOCKER_CONFIG", locate_docker_logins()):
            if not os.access(file, os.R_OK):
                variables[name] = str(folder / name.lower())
        self._program = Program("helm", os.environ | variables, folder, transfer)
        self._route = route

    def run(self, *arguments: str) -> None:
        """Run a command."""
        self._program.download(lambda _: arguments, self._route)

    def pull(self, reference: str, *options: str) -> bytes:
        """Return what `helm pull` gets. It does not look at the content, so that may be any file."""
        self.run("pull", f"--destination={self._pulled}", *options, "--", reference)
        return b"".join(file.read_bytes() for file in self._pulled.iterdir())


def guard_credentials(address: Address, *, has_login: bool = False) -> Route:
    """Return the route that keeps credentials on their host. A query may be a token, and Go repeats it in the Referer."""
    return Route(address, leaks_to_subdomains=has_login or bool(address.user), leaks_to_any_host="?" in address.path)


@contextmanager
def open_helm(transfer: Transfer, route: Route) -> Iterator[Helm]:
    """Yield a Helm whose folder is removed afterwards."""
    with make_scratch_folder() as scratch:
        yield Helm(Path(scratch), transfer, route)
