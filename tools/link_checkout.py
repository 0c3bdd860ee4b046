"""Makes this checkout the package `kubeproof` of the virtual environment that runs this file, so that edits take effect.

It takes the place of `pip install -e .`, which hatchling refuses for a package that is the checkout. pip can uninstall or replace
the result.
"""

import csv
import os
import shlex
import shutil
import sys
import sysconfig
import tomllib
from importlib.metadata import distributions
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[1]
# The checkout may have any name, so no folder on `sys.path` would do.
FINDER = """\
"PYTEST_DONT_REWRITE: Python imports this before pytest, which would warn of that."
import sys
from importlib.util import spec_from_file_location


class CheckoutFinder:
    @staticmethod
    def find_spec(name, path=None, target=None):
        if name == "kubeproof":
            return spec_from_file_location(name, {start!a})
        return None


sys.meta_path.append(CheckoutFinder)
"""
# The first line of a script cannot name a path with a space, so the shell starts Python. To Python, that command is a string.
SCRIPT = """\
#!/bin/sh
'''exec' {python} "$0" "$@"
' '''
from {module} import {function}

{function}()
"""


def uninstall(packages: Path) -> None:
    """Remove any kubeproof from an environment. Python would prefer an installed copy to the checkout."""
    for installed in distributions(name="kubeproof", path=[str(packages)]):
        for file in installed.files or ():
            Path(file.locate()).unlink(missing_ok=True)
    for folder in (*packages.glob("kubeproof"), *packages.glob("kubeproof-*.dist-info")):
        shutil.rmtree(folder)


def format_metadata(project: dict[str, Any]) -> str:
    """Return the file in which pip finds the version, the dependencies and the extras."""
    lines = ["Metadata-Version: 2.1", "Name: kubeproof", f"Version: {project['version']}"]
    lines += [f"Requires-Dist: {requirement}" for requirement in project["dependencies"]]
    for extra, requirements in project["optional-dependencies"].items():
        lines.append(f"Provides-Extra: {extra}")
        lines += [f"Requires-Dist: {requirement}; extra == '{extra}'" for requirement in requirements]
    return "\n".join(lines) + "\n"


def format_entry_points(project: dict[str, Any]) -> str:
    """Return the file in which pytest finds the plugin."""
    lines = []
    for group, entries in {"console_scripts": project["scripts"], **project["entry-points"]}.items():
        lines += [f"[{group}]", *(f"{name} = {target}" for name, target in entries.items())]
    return "\n".join(lines) + "\n"


def main() -> None:
    """Write the finder, the command and the metadata."""
    if sys.prefix == sys.base_prefix:
        sys.exit("expected the Python of a virtual environment")
    project = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))["project"]
    module, function = project["scripts"]["kubeproof"].split(":")
    packages = Path(sysconfig.get_path("purelib"))
    script = Path(sysconfig.get_path("scripts"), "kubeproof")
    metadata = packages / f"kubeproof-{project['version']}.dist-info"
    files = {
        packages / "_kubeproof_checkout.py": FINDER.format(start=str(ROOT / "__init__.py")),
        packages / "_kubeproof_checkout.pth": "import _kubeproof_checkout\n",
        script: SCRIPT.format(python=shlex.quote(sys.executable), module=module, function=function),
        metadata / "METADATA": format_metadata(project),
        metadata / "entry_points.txt": format_entry_points(project),
    }
    uninstall(packages)
    metadata.mkdir()
    for path, text in files.items():
        path.write_text(text, "utf-8")
    script.chmod(0o755)
    with open(metadata / "RECORD", "w", encoding="utf-8", newline="") as record:
        csv.writer(record).writerows((os.path.relpath(path, packages), "", "") for path in (*files, record.name))


if __name__ == "__main__":
    main()
