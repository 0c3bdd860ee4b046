"""Finds the packages that kubeproof needs among those of the tests' own environment."""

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


def link_dependencies(folder):
    """Fill a folder with links to the packages that kubeproof needs without extras, and to no others.

    If the folder is on `sys.path`, pip finds them installed.
    """
    for name in {*list_needed(PROJECT["dependencies"])}:
        package = distribution(name)
        for entry in {file.parts[0] for file in package.files} - {"..", "__pycache__"}:
            (folder / entry).symlink_to(package.locate_file(entry))
