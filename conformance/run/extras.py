"""The packages of the optional extras, and how to get them."""

from __future__ import annotations

EXTRAS = {
    "report": ("jinja2",),
    "scale": ("ray",),
    "second-opinion": ("cvc5",),
    "server": ("cryptography", "httptools", "psutil", "uvicorn"),
}


def how_to_get(extra: str) -> str:
    """The command that installs an extra where kubeproof is installed.

    It names the packages: a package index may have another project that is called kubeproof.
    """
    return f"pip install {' '.join(EXTRAS[extra])}"
