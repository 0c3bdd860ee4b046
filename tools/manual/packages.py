"""Writes the tree of docs/generated/packages.md from the docstrings of the packages."""

import ast
from pathlib import Path

ROOT = Path(__file__).parents[2]
FOLDERS = ("models", "impl", "conformance", "tools")
DEPTH = 2
"""Deeper packages are not listed, but need a docstring too."""


def list_tree(folder: str) -> str:
    """Return a nested list of the packages in a folder of the repository, each with the first paragraph of its docstring."""
    top = ROOT / folder
    lines = [_summarise(top), ""]
    for package in sorted(file.parent for file in top.glob("*/**/__init__.py")):
        summary = _summarise(package)
        depth = len(package.relative_to(top).parts)
        if depth <= DEPTH:
            lines.append(f"{'    ' * (depth - 1)}- **{package.name}/** {summary}")
    return "\n".join(lines) + "\n"


def _summarise(package: Path) -> str:
    file = package / "__init__.py"
    docstring = ast.get_docstring(ast.parse(file.read_text()))
    if not docstring:
        raise ValueError(f"{file}: expected a docstring")
    return " ".join(docstring.partition("\n\n")[0].split())
