"""Finds the packages that kubeproof needs among those of the tests' own environment."""

import os
import shutil
import tomllib
from importlib.metadata import distribution, requires

from packaging.requirements import Requirement
from packaging.utils import canonicalize_name

from tests.blocks import ROOT

PROJECT = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]


def list_applicable(lines, extras=()):
    for requirement in map(Requirement, lines):
        if requirement.marker is None or any(requirement.marker.evaluate({"extra": extra}) for extra in ("", *extras)):
            yield requirement


def list_needed(lines, extras=()):
    for requirement in list_applicable(lines, extras):
        yield canonicalize_name(requirement.name)
        yield from list_needed(requires(requirement.name) or (), requirement.extras)


def list_installed(lines):
    """Yield the entries of site-packages that some requirements need."""
    for package in map(distribution, {*list_needed(lines)}):
        yield from map(package.locate_file, {file.parts[0] for file in package.files} - {"..", "__pycache__"})


def link_dependencies(folder, packages):
    """Fill a folder with links to those entries of `packages` that kubeproof needs without extras, and to no others.

    If the folder is on `sys.path`, pip finds them installed.
    """
    folder.mkdir(exist_ok=True)
    for path in list_installed(PROJECT["dependencies"]):
        (folder / path.name).symlink_to(packages / path.name)


def copy_packages(lines, folder):
    """Copy the packages that some requirements need into a folder, as hard links if the file system allows that."""
    for path in list_installed(lines):
        if path.is_dir():
            shutil.copytree(path, folder / path.name, copy_function=_link_or_copy)
        else:
            _link_or_copy(path, folder / path.name)


def _link_or_copy(source, target):
    try:
        os.link(source, target)
    except OSError:
        shutil.copy2(source, target)
