"""Makes this checkout the package `kubeproof` of the virtual environment that runs this file, as `pip install -e .` does.

That needs setuptools and takes several seconds, which `make verify` saves. pip can uninstall or replace the result.
"""

import csv
import os
import shlex
import shutil
import sys
import sysconfig
import tomllib
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
# The checkout may have any name, so no folder on `sys.path` would do.
FINDER = """\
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
# The first line of a script cannot name a path with a space.
SCRIPT = """\
#!/bin/sh
exec {python} -P -c 'import sys; sys.argv[0] = "kubeproof"; from {module} import {function}; {function}()' "$@"
"""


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
        metadata / "METADATA": f"Metadata-Version: 2.1\nName: kubeproof\nVersion: {project['version']}\n",
    }
    for old in packages.glob("kubeproof-*.dist-info"):
        shutil.rmtree(old)
    metadata.mkdir()
    for path, text in files.items():
        path.write_text(text, "utf-8")
    script.chmod(0o755)
    with open(metadata / "RECORD", "w", encoding="utf-8", newline="") as record:
        csv.writer(record).writerows((os.path.relpath(path, packages), "", "") for path in (*files, record.name))


if __name__ == "__main__":
    main()
