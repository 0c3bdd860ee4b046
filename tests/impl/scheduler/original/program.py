"""Builds the program in this folder: the code of kube-scheduler, without an API server."""

import json
import os
import re
import shutil
import subprocess
from pathlib import Path
from typing import Any

VERSION = "1.36.3"
HERE = Path(__file__).parent


def list_sources(version: str) -> list[Path]:
    """Return the files of the program for a version of Kubernetes."""
    return [*HERE.glob("*.go"), HERE / "releases" / f"{version.rpartition('.')[0]}.go"]


def build(folder: Path) -> Path:
    """Build the program in a folder. Raises CalledProcessError if a module cannot be downloaded."""
    for source in list_sources(VERSION):
        shutil.copy(source, folder)
    module = f"k8s.io/kubernetes v{VERSION}"
    (folder / "go.mod").write_text(f"module original\n\ngo 1.26\n\nrequire {module}\n")
    found = json.loads(go(folder, "mod", "download", "-json", module.replace(" ", "@")))
    parts = re.findall(r"^\s+(k8s\.io/\S+) => \./staging", Path(found["Dir"], "go.mod").read_text(), re.MULTILINE)
    with (folder / "go.mod").open("a") as file:
        file.writelines(f"replace {part} => {part} v0.{VERSION.removeprefix('1.')}\n" for part in sorted(set(parts)))
    go(folder, "build", "-o", "original", ".")
    return folder / "original"


def go(folder: Path, *arguments: str) -> str:
    """Run the go command."""
    variables = os.environ | {"GOFLAGS": "-mod=mod"}
    return subprocess.run(["go", *arguments], cwd=folder, env=variables, capture_output=True, text=True, check=True).stdout


def answers(program: Path, cases: list[dict[str, Any]]) -> list[dict[str, Any]]:
    """What kube-scheduler decides about each case."""
    lines = "\n".join([json.dumps({"id": number, **case}) for number, case in enumerate(cases)])
    done = subprocess.run([program], input=lines, capture_output=True, text=True, check=True)
    return sorted(map(json.loads, done.stdout.splitlines()), key=lambda each: each["id"])
