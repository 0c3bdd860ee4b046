"""Copies the pages that can be reached from the README, and adapts their Markdown from that of code hosts to Zensical's."""

import os
import re
import shutil
from collections.abc import Mapping
from functools import partial
from pathlib import Path

BLOCK = re.compile(r"(^ *```.*?^ *```$)", re.MULTILINE | re.DOTALL)
CODE_OR_LINK = re.compile(r"`[^`\n]*`|\[(?P<text>[^]\n]*)\]\((?!https?:)(?P<target>[^)#]+)(?:#[^)]*)?\)")
SHOWN_SUFFIXES = (".md", ".png", ".svg")


def copy_sources(root: Path, folder: Path, generated: Mapping[str, str]) -> None:
    """Copy README.md of a repository into a folder, with all that it links directly or through other pages.

    `generated` has the texts of further pages, by the paths that they would have in the repository.
    """
    texts = {root / path: text for path, text in generated.items()}
    pending = [root / "README.md", *texts]
    while pending:
        file = pending.pop()
        copy = folder / _name_copy(root, file)
        if copy.exists():
            continue
        copy.parent.mkdir(parents=True, exist_ok=True)
        if file.suffix == ".md":
            copy.write_text(_adapt_page(root, texts, file, pending))
        else:
            shutil.copyfile(file, copy)


def _name_copy(root: Path, file: Path) -> Path:
    path = file.relative_to(root)
    if file.suffix in SHOWN_SUFFIXES:
        return path
    # Zensical omits hidden files, and a browser would download source code instead of showing it.
    return Path("/".join(part.lstrip(".") for part in path.parts) + ".txt")


def _adapt_page(root: Path, generated: Mapping[Path, str], page: Path, linked: list[Path]) -> str:
    """Return the text for the site, and append the files that it links to `linked`."""
    parts = []
    for part in BLOCK.split(generated.get(page) or page.read_text()):
        if BLOCK.match(part):
            # The words after the language are for the tests of examples. Zensical would not recognise such a block.
            parts.append(re.sub(r"\A( *```\w*).*", r"\1", part))
        else:
            # Zensical would not find the title behind the comment that marks a generated page.
            prose = re.sub(r"^<!--.*-->$", "", part, flags=re.MULTILINE)
            parts.append(CODE_OR_LINK.sub(partial(_adapt_span, root, generated, page, linked), prose))
    return "".join(parts)


def _adapt_span(root: Path, generated: Mapping[Path, str], page: Path, linked: list[Path], span: re.Match[str]) -> str:
    if span["target"] is None:
        # In a table, code hosts need an escape for a bar within code. Zensical would print it.
        return span[0].replace("\\|", "|")
    file = (page.parent / span["target"]).resolve()
    if not (file.exists() or file in generated) or not file.is_relative_to(root):
        raise SystemExit(f"{page.relative_to(root)}: expected a link to a file of the repository, got {span['target']}")
    if file.is_dir():
        return f'<abbr title="{file.relative_to(root)}/ in the repository">{span["text"]}</abbr>'
    linked.append(file)
    if file.suffix in SHOWN_SUFFIXES:
        return span[0]
    return f"[{span['text']}]({os.path.relpath(root / _name_copy(root, file), page.parent)})"
