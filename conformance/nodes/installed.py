"""Installs and imports pinned releases of the Python Raft libraries that kubeproof can explore (`kubeproof adapters`).

Several versions of one library are needed side by side, so they cannot be ordinary dependencies. pip installs each release into
a cache folder of its own, and checks its pinned digests. `Release.load` imports it from there without leaving it in
`sys.modules`. `programs` uses the same helpers to build the Go and Rust adapters.
"""

import importlib
import re
import subprocess
import sys
import tempfile
import warnings
from collections.abc import Collection, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from functools import cache
from importlib.metadata import PackageNotFoundError, version
from importlib.util import find_spec
from pathlib import Path
from types import ModuleType
from typing import NamedTuple

from kubeproof.conformance.run.disk.cache import locate_cache_folder
from kubeproof.conformance.run.process.children import start_command
from kubeproof.conformance.run.text.credentials import conceal_output

COMPILER_ERROR = re.compile(r"\S+\.(go|rs):\d+(:\d+)?: (?!warning)")


class NotInstalled(Exception):
    """This release is not installed."""


class CannotBeInstalled(Exception):
    """An installation has failed; the message is the reason, in one line."""


class Distribution(NamedTuple):
    """A source distribution with its digest."""

    name: str
    version: str
    sha256: str


@dataclass(frozen=True, slots=True)
class Release:
    """A release of a package. `needs` are its dependencies, and `modules` the names of all modules in its folder."""

    package: Distribution
    modules: tuple[str, ...]
    needs: tuple[Distribution, ...] = ()

    @property
    def name(self) -> str:
        """The name in messages."""
        return f"{self.package.name} {self.package.version}"

    def locate_folder(self) -> Path:
        """Return the folder of this release, installed or not."""
        return locate_cache_folder() / self.package.name / self.package.version

    def is_installed(self) -> bool:
        return (self.locate_folder() / self.modules[0]).is_dir()

    def explain_missing(self) -> str | None:
        """Explain how to install the release. Return None if it is installed."""
        return None if self.is_installed() else f"{self.name} is not installed: install it with `kubeproof adapters`"

    def install(self) -> None:
        """Install the release, unless it is installed. Raises CannotBeInstalled."""
        if self.is_installed():
            return
        target = self.locate_folder()
        with create_staging_folder(target.parent) as fresh:
            requirements = fresh / "requirements.txt"
            lines = [f"{name}=={version} --hash=sha256:{digest}\n" for name, version, digest in (self.package, *self.needs)]
            requirements.write_text("".join(lines))
            python = _find_python_with_pip(fresh)
            pip = [python, "-m", "pip", "--disable-pip-version-check", "install", "-q", "--retries", "1"]
            if python == sys.executable and _can_setuptools_build_wheels():
                pip.append("--no-build-isolation")  # otherwise pip installs setuptools again for each release
            run_installer([*pip, "--no-deps", "--require-hashes", "-r", str(requirements), "--target", str(fresh / "installed")])
            (fresh / "installed").replace(target)

    def require(self) -> None:
        """Install the release, unless it is installed. Exits with the reason if that fails."""
        try:
            self.install()
        except CannotBeInstalled as error:
            sys.exit(f"{self.name} could not be installed: {error}")

    def load(self, module: str) -> ModuleType:
        """Import a module of the release. Raises NotInstalled.

        Several releases can be loaded at once: each keeps its own modules, and `import` finds none of them.
        """
        if missing := self.explain_missing():
            raise NotInstalled(missing)
        return _import_once(self, module)


@contextmanager
def create_staging_folder(parent: Path) -> Iterator[Path]:
    """Create a temporary folder in `parent`, from which the result can be moved by renaming. Raises CannotBeInstalled."""
    try:
        parent.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=parent) as fresh:
            yield Path(fresh)
    except OSError as error:
        raise CannotBeInstalled(f"cannot write to {parent}: {error.strerror} (XDG_CACHE_HOME names another folder)") from None


def run_installer(command: Sequence[str], folder: Path | None = None) -> None:
    """Run a command without showing its output. Raises CannotBeInstalled with the line that says why it failed."""
    nothing = subprocess.DEVNULL
    with start_command(command, cwd=folder, stdin=nothing, stdout=nothing, stderr=subprocess.PIPE) as process:
        _, stderr = process.communicate()
    if process.returncode != 0:
        lines = [line.strip() for line in conceal_output(stderr.decode(errors="replace")).splitlines() if line.strip()]
        pip_errors = [line.removeprefix("ERROR: ") for line in lines if line.startswith("ERROR: ")]  # pip adds hints after them
        cargo_errors = [line.removeprefix("error: ") for line in lines if line.startswith("error: ")][:1]  # its causes follow
        compiler_errors = [line for line in lines if COMPILER_ERROR.match(line)][:1]
        reasons = (
            pip_errors or compiler_errors or cargo_errors or lines or [f"{command[0]} exited with code {process.returncode}"]
        )
        raise CannotBeInstalled(reasons[-1])


def _find_python_with_pip(folder: Path) -> str:
    """Return this Python, or that of a new environment in `folder` if this one has no pip, as with pipx and uv."""
    if find_spec("pip") is not None:
        return sys.executable
    run_installer([sys.executable, "-m", "venv", str(folder / "pip")])
    return str(folder / "pip" / "bin" / "python")


def _can_setuptools_build_wheels() -> bool:
    """Return whether this Python has setuptools 70.1 or newer. Older ones need the package wheel."""
    try:
        major, minor, *_ = version("setuptools").split(".")
    except PackageNotFoundError:
        return False
    return (int(major), int(minor)) >= (70, 1)


@cache
def _import_once(release: Release, module: str) -> ModuleType:
    with _isolate_imports(release.locate_folder(), release.modules):
        return importlib.import_module(module)


@contextmanager
def _isolate_imports(path: Path, names: Collection[str]) -> Iterator[None]:
    """Import the packages `names` from `path` within the block, and restore `sys.modules` afterwards."""

    def list_loaded() -> list[str]:
        return [name for name in sys.modules if name.partition(".")[0] in names]

    hidden = {name: sys.modules.pop(name) for name in list_loaded()}
    sys.path.insert(0, str(path))
    try:
        with warnings.catch_warnings():
            warnings.simplefilter("ignore")  # old releases use features that newer Pythons deprecate
            yield
    finally:
        sys.path.remove(str(path))
        for name in list_loaded():
            del sys.modules[name]
        sys.modules.update(hidden)
