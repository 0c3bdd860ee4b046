"""Builds a shipped adapter against a checkout or a fork of its library, for `--node FOLDER`.

The adapter's sources and the library's are copied to a workshop in the cache, so nothing is written to the checkout. The
workshop keeps its place, so that compilers reuse their earlier work. A build is kept under the digest of both sources.
"""

import fcntl
import os
import re
import shutil
import tomllib
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from hashlib import sha256
from pathlib import Path

from msgspec import json

from kubeproof.conformance.nodes.installed import CannotBeInstalled, create_staging_folder, run_installer
from kubeproof.conformance.nodes.known_fields import (
    ETCD_FIELDS,
    HASHICORP_FIELDS,
    TIKV_FIELDS,
    KnownFields,
    explain_unknown_field,
)
from kubeproof.conformance.nodes.programs import ETCD, HASHICORP, TIKV, Program
from kubeproof.conformance.run.disk.cache import locate_cache_folder
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.text.progress import show_progress

BUILDS_KEPT = 20
"""For each library. Every edit of a checkout makes a new build, of about 10 MB."""
NOT_SOURCES = ("node_modules", "target", "testdata", "vendor")
"""Folders that are skipped, as are hidden ones."""
SUFFIXES = {"go": (".go", ".mod", ".sum"), "cargo": (".rs", ".toml", ".proto", ".md")}
GETTERS = "overlay/getters.go"

Files = Mapping[str, bytes]
"""The contents of files, by their paths within a folder."""


@dataclass(frozen=True, slots=True)
class Build:
    """The files of an adapter that uses `../library`, and the commands that compile them.

    `attempts` has a command for each version of the library's API, which writes `output`. `alone` compiles only the library.
    """

    files: Files
    attempts: Sequence[Sequence[str]]
    output: str
    alone: Sequence[str]


@dataclass(frozen=True, slots=True)
class Library:
    """A library that has an adapter. A checkout is recognized by the files `marks`, since a fork may have any name."""

    title: str
    program: Program
    marks: tuple[str, ...]
    versions: str
    fields: KnownFields
    plan: Callable[[Files, Files], Build]
    """It takes the files of the adapter and those of the library. Raises CannotBeInstalled."""

    def refuse(self, reason: str) -> CannotBeInstalled:
        return CannotBeInstalled(f"expected a version of {self.title} that kubeproof supports ({self.versions}), but {reason}")


def _plan_go_build(module: str) -> Callable[[Files, Files], Build]:
    def plan(adapter: Files, library: Files) -> Build:
        declared = re.search(rb'^module\s+"?([^\s"]+)', library["go.mod"], re.MULTILINE)
        if declared is None:
            raise CannotBeInstalled("go.mod: expected a line `module PATH`")
        fork = declared[1]
        files = {path: text.replace(f'"{module}'.encode(), b'"' + fork) for path, text in adapter.items()}
        # Go takes the newest version that anybody requires, which may lack a package that this checkout imports.
        pinned = re.compile(rb"^\t(" + re.escape(module.encode()) + rb" .*|.* // indirect)\n", re.MULTILINE)
        files["go.mod"] = pinned.sub(b"", adapter["go.mod"]) + b"\nreplace " + fork + b" => ../library\n"
        files["go.sum"] = adapter["go.sum"] + library.get("go.sum", b"")
        build = ["go", "build", "-mod=mod", "-buildvcs=false"]
        attempts = [[*build, "-o", "node", "."]]
        if GETTERS in adapter:
            files["overlay.json"] = json.encode({"Replace": {"../library/raftpb/kubeproof_getters.go": GETTERS}})
            attempts.append([*build, "-tags=v36", "-overlay=overlay.json", "-o", "node", "."])
        return Build(files, attempts, "node", [*build, fork.decode(errors="replace")])

    return plan


def _plan_cargo_build(adapter: Files, library: Files) -> Build:
    try:
        package = tomllib.loads(library["Cargo.toml"].decode())["package"]["name"]
    except ValueError, KeyError, TypeError:
        raise CannotBeInstalled("Cargo.toml: expected valid TOML with the key package.name") from None
    source = b"raft = { package = " + json.encode(package) + b', path = "../library"'
    manifest = re.sub(rb'raft = \{ version = "[^"]+"', lambda _: source, adapter["Cargo.toml"])
    build = ["cargo", "build", "--quiet", "--message-format=short", "--target-dir=../target"]
    attempts = [build, [*build, "--features=v06"]]
    return Build({**adapter, "Cargo.toml": manifest}, attempts, f"../target/debug/{TIKV.name}", [*build, f"--package={package}"])


LIBRARIES = (
    Library(
        "etcd-io/raft", ETCD, ("go.mod", "rawnode.go"), "3.6, 3.7 and main", ETCD_FIELDS, _plan_go_build("go.etcd.io/raft/v3")
    ),
    Library(
        "hashicorp/raft",
        HASHICORP,
        ("go.mod", "replication.go", "fsm.go"),
        "1.7, 1.8 and main",
        HASHICORP_FIELDS,
        _plan_go_build("github.com/hashicorp/raft"),
    ),
    Library("tikv/raft-rs", TIKV, ("Cargo.toml", "src/raw_node.rs"), "0.6, 0.7 and master", TIKV_FIELDS, _plan_cargo_build),
)


def build_checkout(folder: str) -> Path:
    """Return the adapter for the library in this folder, which is built unless the cache has it. Raises InvalidInput."""
    library = _recognize_library(folder)
    program = library.program
    try:
        sources = _read_sources(Path(folder), SUFFIXES[program.toolchain.command])
    except OSError as error:
        raise InvalidInput(folder, None, f"cannot read {error.filename}: {error.strerror}") from None
    digest = sha256(program.locate_binary().parent.name.encode())
    for path, text in sorted(sources.items()):
        digest.update(os.fsencode(path) + b"\0" + sha256(text).digest())
    binary = locate_cache_folder(program.folder, "checkouts", digest.hexdigest()[:16], program.name)
    if not binary.is_file():
        show_progress(f"building the adapter for {library.title} against {folder}")
        try:
            _build(library, sources, binary)
        except CannotBeInstalled as error:
            raise InvalidInput(folder, None, str(error)) from None
    return binary


def _recognize_library(folder: str) -> Library:
    for library in LIBRARIES:
        if all(os.path.isfile(os.path.join(folder, mark)) for mark in library.marks):
            return library
    *titles, last = [library.title for library in LIBRARIES]
    expected = f"expected the top folder of a checkout of {', '.join(titles)} or {last}"
    raise InvalidInput(folder, None, f"{expected}; for another library, pass the command of its adapter")


def _read_sources(checkout: Path, suffixes: tuple[str, ...]) -> Files:
    """Read the files that a compiler needs. So a changed test, or a report that is saved there, causes no new build."""
    files = {}
    cache = locate_cache_folder().resolve()  # CI often keeps it within the checkout, and it has a copy of the sources.
    for parent, folders, names in os.walk(checkout):
        folders[:] = [
            name for name in folders if not (name.startswith(".") or name in NOT_SOURCES or Path(parent, name).resolve() == cache)
        ]
        for name in names:
            if name.endswith(suffixes) and not name.startswith(".") and not name.endswith("_test.go"):
                path = Path(parent, name)
                files[str(path.relative_to(checkout))] = path.read_bytes()
    return files


def _build(library: Library, sources: Files, binary: Path) -> None:
    program = library.program
    if reason := explain_unknown_field(library.fields, sources):
        raise library.refuse(reason)
    build = library.plan(program.read_sources(), sources)
    program.toolchain.require()
    builds = binary.parent.parent
    with create_staging_folder(builds) as fresh, _lock_workshop(builds.with_name("workshop")) as workshop:
        if binary.is_file():  # Another process has built it meanwhile.
            return
        _write_files(workshop / "library", sources)
        _write_files(workshop / "adapter", build.files)
        output = workshop / "adapter" / build.output
        output.unlink(missing_ok=True)  # Otherwise a compiler that is set to write elsewhere would leave the last build there.
        _compile(library, build, workshop / "adapter")
        shutil.copy(output, fresh / binary.name)
        binary.parent.mkdir(exist_ok=True)
        (fresh / binary.name).replace(binary)
        for old in sorted(builds.glob(f"*/{binary.name}"), key=os.path.getmtime)[:-BUILDS_KEPT]:
            shutil.rmtree(old.parent)


@contextmanager
def _lock_workshop(workshop: Path) -> Iterator[Path]:
    workshop.mkdir(exist_ok=True)
    with (workshop / "lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield workshop


def _write_files(folder: Path, files: Files) -> None:
    """Replace a folder. All its files are new, so cargo, which goes by their times, compiles them again."""
    with suppress(FileNotFoundError):
        shutil.rmtree(folder)
    for path, text in files.items():
        (folder / path).parent.mkdir(parents=True, exist_ok=True)
        (folder / path).write_bytes(text)


def _compile(library: Library, build: Build, adapter: Path) -> None:
    """Raise CannotBeInstalled with the library's own error if it has one, and else with the supported versions."""
    errors = []
    for command in build.attempts:
        try:
            return run_installer(command, adapter)
        except CannotBeInstalled as error:
            errors.append(str(error))
    try:
        run_installer(build.alone, adapter)
    except CannotBeInstalled as error:
        reason = str(error).replace(f"{adapter.with_name('library')}/", "").replace("../library/", "")
        raise CannotBeInstalled(f"{library.title} does not build (kubeproof supports {library.versions}): {reason}") from None
    raise library.refuse(f"its adapter does not build with this one: {errors[0]}")
