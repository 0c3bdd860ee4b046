"""The libraries under test, and how their drivers are built.

A build copies a driver's source to FOLDER/NAME, compiles it there, and writes one launcher FOLDER/bin/VARIANT for each variant.
"""

import os
import re
import shlex
import shutil
import subprocess
import sys
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from kubeproof.conformance.cli.init import EXAMPLES

EXAMPLE_DRIVERS = EXAMPLES / "electors"
DRIVERS = Path(__file__).with_name("drivers")
JVM_FLAGS = ("-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData")
"""They make a start cheaper."""
TRAINING_VARIABLES = {
    "ELECTOR_ID": "a",
    "ELECTOR_NAME": "lock",
    "ELECTOR_NAMESPACE": "default",
    "ELECTOR_LEASE": "16",
    "ELECTOR_RENEW": "6",
    "ELECTOR_RETRY": "2",
}


@dataclass(frozen=True)
class Library:
    """A release of a library. `options` are the arguments of its driver, each of which makes a further variant."""

    name: str
    language: str
    version: str
    options: tuple[str, ...] = ()
    is_example: bool = False
    """Whether its driver is one that `kubeproof init --examples` writes."""
    openapi_version: str = ""
    """For a crate that accepts any k8s-openapi: the version that its kube needs. Cargo would give it the latest."""

    @property
    def source(self) -> Path:
        """The folder of the driver."""
        return EXAMPLE_DRIVERS if self.is_example else DRIVERS / self.name

    @property
    def variants(self) -> dict[str, tuple[str, ...]]:
        """The driver's arguments, by the name of the launcher."""
        return {self.name: ()} | {f"{self.name}-{option}": (option,) for option in self.options}


LIBRARIES = (
    Library("client-go", "Go", "v0.38.0", ("release",), is_example=True),
    Library("controller-runtime", "Go", "v0.25.3", ("release",)),
    Library("knative", "Go", "v0.0.0-20261106011441-a8ce7f3f6f84"),
    Library("kubernetes", "Python", "37.0.3", ("configmap",), is_example=True),
    Library("kubernetes_asyncio", "Python", "37.3.0"),
    Library("fabric8", "Java", "8.0.0", ("release",), is_example=True),
    Library("client-java-extended", "Java", "27.0.1"),
    Library("kube-leader-election", "Rust", "0.44.0", openapi_version="0.28.0"),
    Library("kube-lease-manager", "Rust", "0.13.1"),
    Library("kubert", "Rust", "0.25.0"),
    Library("kube-coordinate", "Rust", "2.0.0-rc.0", openapi_version="0.26.0"),
    Library("codedependant", "JavaScript", "1.0.1"),
)
VARIANTS = {variant: library for library in LIBRARIES for variant in library.variants}


def build(library: Library, folder: Path) -> None:
    """Compile the driver of a library, and write its launchers."""
    project = folder / library.name
    shutil.copytree(library.source, project, dirs_exist_ok=True)
    command = COMPILERS[library.language](library, project)
    for variant, arguments in library.variants.items():
        launcher = get_launcher(variant, folder)
        launcher.parent.mkdir(exist_ok=True)
        launcher.write_text(f"#!/bin/sh\nexec {shlex.join(map(str, [*command, *arguments]))}\n")
        launcher.chmod(0o755)


def get_launcher(variant: str, folder: Path) -> Path:
    """Return the script that starts a variant's driver."""
    return folder / "bin" / variant


Command = list[str | Path]


def _compile_go(_: Library, project: Path) -> Command:
    _run(project, "go", "build", "-mod=mod", "-o", "driver", "driver.go")
    return [project / "driver"]


def _compile_python(library: Library, project: Path) -> Command:
    python = project / "venv/bin/python"
    _run(project, sys.executable, "-m", "venv", "venv")
    _run(project, python, "-m", "pip", "install", "--quiet", f"{library.name}=={library.version}")
    return [python, project / "driver.py"]


def _compile_java(_: Library, project: Path) -> Command:
    _run(project, "mvn", "--quiet", "--batch-mode", "dependency:copy-dependencies", "-DoutputDirectory=lib")
    _run(project, "javac", "--release", "25", "-cp", "lib/*", "Driver.java")
    _run(project, "jar", "--create", "--file", "driver.jar", "Driver.class")
    archive = project / "driver.jsa"
    arguments = [*JVM_FLAGS, "-cp", f"{project}/driver.jar:{project}/lib/*", "Driver"]
    # The classes that one election loads are archived (AppCDS), which nearly halves the cost of a start.
    training = ["timeout", "15", "java", f"-XX:ArchiveClassesAtExit={archive}", *arguments]
    server = [sys.executable, "-m", "kubeproof", "serve", "--api-only", "--"]
    subprocess.run([*server, *training], env=os.environ | TRAINING_VARIABLES, capture_output=True, check=False)
    return ["java", f"-XX:SharedArchiveFile={archive}", *arguments]


def _compile_rust(library: Library, project: Path) -> Command:
    if library.openapi_version:
        _run(project, "cargo", "generate-lockfile")
        versions = re.findall(r'name = "k8s-openapi"\nversion = "(.*)"', (project / "Cargo.lock").read_text())
        for version in set(versions) - {library.openapi_version}:
            _run(project, "cargo", "update", f"k8s-openapi@{version}", "--precise", library.openapi_version)
    target = project.with_name("target")  # The crates share most of their dependencies.
    _run(project, "cargo", "build", "--quiet", "--target-dir", target, "--config", "profile.dev.debug=false")
    return [target / "debug" / f"{library.name}-driver"]


def _compile_javascript(_: Library, project: Path) -> Command:
    _run(project, "npm", "install", "--silent", "--ignore-scripts")
    return ["node", project / "driver.js"]


def _run(project: Path, *command: str | Path) -> None:
    subprocess.run(command, cwd=project, check=True)


COMPILERS: dict[str, Callable[[Library, Path], Command]] = {
    "Go": _compile_go,
    "Python": _compile_python,
    "Java": _compile_java,
    "Rust": _compile_rust,
    "JavaScript": _compile_javascript,
}
