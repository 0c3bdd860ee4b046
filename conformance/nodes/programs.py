"""Builds the adapters for etcd-io/raft, hashicorp/raft and tikv's raft, which are small Go and Rust programs.

They ship as sources, with lock files that pin their dependencies, and `kubeproof adapters` compiles them on the user's machine.
A binary is cached under the digest of its sources, so that a changed adapter is never confused with an old build.
"""

import os
import shutil
from collections.abc import Callable
from dataclasses import dataclass
from hashlib import sha256
from pathlib import Path
from typing import NamedTuple

from kubeproof.conformance.nodes.installed import CannotBeInstalled, create_staging_folder, run_installer
from kubeproof.conformance.run.disk.cache import locate_cache_folder


class Toolchain(NamedTuple):
    """A compiler: its `name` for people, its `command`, the patterns of its `files`, and how it builds a program to a path."""

    name: str
    page: str
    command: str
    files: tuple[str, ...]
    build: Callable[[Path, Path], None]

    def require(self) -> None:
        """Raise CannotBeInstalled if the compiler is missing."""
        if shutil.which(self.command) is None:
            raise CannotBeInstalled(f"{self.name} is not installed ({self.page})")


def _build_with_go(sources: Path, program: Path) -> None:
    run_installer(["go", "build", "-mod=readonly", "-o", str(program), "."], sources)


def _build_with_cargo(sources: Path, program: Path) -> None:
    # By default cargo writes beside the sources, which may be in a read-only installation.
    target = Path(os.environ.get("CARGO_TARGET_DIR") or program.with_name("target")).absolute()
    run_installer(["cargo", "build", "--quiet", "--locked", "--target-dir", str(target)], sources)
    shutil.copy(target / "debug" / program.name, program)


GO = Toolchain("Go 1.27", "https://go.dev", "go", ("**/*.go", "go.mod", "go.sum"), _build_with_go)
RUST = Toolchain("Rust 1.100", "https://rustup.rs", "cargo", ("src/*.rs", "Cargo.toml", "Cargo.lock"), _build_with_cargo)


@dataclass(frozen=True, slots=True)
class Program:
    """A program by the name that `--node` accepts, with the folder of its sources beside this file."""

    name: str
    folder: str
    toolchain: Toolchain

    @property
    def sources(self) -> Path:
        return Path(__file__).with_name(self.folder)

    def read_sources(self) -> dict[str, bytes]:
        """Return the contents of the program's files, by their paths within its folder."""
        paths = sorted(path for pattern in self.toolchain.files for path in self.sources.glob(pattern))
        return {str(path.relative_to(self.sources)): path.read_bytes() for path in paths}

    def locate_binary(self) -> Path:
        """Return the path of the program for these sources, whether it is built or not."""
        digest = sha256(b"".join(self.read_sources().values()))
        return locate_cache_folder() / self.folder / digest.hexdigest()[:16] / self.name

    def is_built(self) -> bool:
        return self.locate_binary().is_file()

    def explain_not_built(self) -> str | None:
        """Explain how to build the program. Return None if it is built."""
        if self.is_built():
            return None
        adapters = f"`kubeproof adapters {self.name}`"
        toolchain = self.toolchain
        if shutil.which(toolchain.command) is None:
            return f"{self.name} is not built: install {toolchain.name} ({toolchain.page}), then run {adapters}"
        return f"{self.name} is not built: build it with {adapters}"

    def build(self) -> None:
        """Build the program, unless it is built. Raises CannotBeInstalled."""
        if self.is_built():
            return
        self.toolchain.require()
        with create_staging_folder(self.locate_binary().parent) as fresh:
            self.toolchain.build(self.sources, fresh / self.name)
            (fresh / self.name).replace(self.locate_binary())


ETCD = Program("etcd-raft", "etcd_raft_go", GO)
HASHICORP = Program("hashicorp-raft", "hashicorp_raft", GO)
TIKV = Program("tikv-raft", "tikv_raft", RUST)
PROGRAMS = {program.name: program for program in (ETCD, HASHICORP, TIKV)}
