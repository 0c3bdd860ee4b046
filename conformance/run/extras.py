"""Lists the packages of kubeproof's optional extras.

Features such as the HTML report need libraries that a plain installation lacks. A command that misses one tells the user what
to install, instead of failing with an ImportError.
"""

from __future__ import annotations

EXTRAS = {
    "report": ("jinja2",),
    "scale": ("ray",),
    "second-opinion": ("cvc5",),
    "server": ("cryptography", "httptools", "psutil", "uvicorn"),
}


def format_install_command(extra: str) -> str:
    """Return the command that installs an extra.

    It names the packages, and not `kubeproof[extra]`, because a package index may have another project of that name.
    """
    return f"pip install {' '.join(EXTRAS[extra])}"
