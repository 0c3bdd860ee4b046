"""Lists the packages of kubeproof's optional extras.

Features such as the HTML report need libraries that a plain installation lacks. A command that misses one tells the user what
to install, instead of failing with an ImportError.
"""

import shlex
import sys
from importlib.util import find_spec
from pathlib import Path

from kubeproof.conformance.run.results.result import InvalidInput

EXTRAS = {
    "report": ("jinja2",),
    "scale": ("ray",),
    "second-opinion": ("cvc5",),
    "server": ("cryptography", "httptools", "hypothesis", "psutil", "uvicorn"),
}


def format_install_command(extra: str) -> str:
    """Return the command that installs an extra.

    It names the packages, and not `kubeproof[extra]`, because a package index may have another project of that name.
    pipx and `uv tool` keep kubeproof in an environment that the user's `pip` does not reach. Each leaves a record in it.
    """
    packages = " ".join(EXTRAS[extra])
    environment = Path(sys.prefix)
    if (environment / "pipx_metadata.json").exists():
        return f"pipx inject {shlex.quote(environment.name)} {packages}"
    if (environment / "uv-receipt.toml").exists():
        return f"uv pip install --python {shlex.quote(str(environment))} {packages}"
    return f"pip install {packages}"


def require_extra(extra: str, needed_by: str) -> None:
    """Raise InvalidInput unless an extra is installed."""
    if not all(map(find_spec, EXTRAS[extra])):
        raise InvalidInput(needed_by, None, f"needs the extra `{extra}`: {format_install_command(extra)}")
