"""Runs Zensical on a temporary copy of the pages."""

import shutil
import subprocess
import sys
import tempfile
from collections.abc import Mapping
from pathlib import Path

import yaml

from tools.site.navigation import read_navigation
from tools.site.sources import copy_sources

HERE = Path(__file__).parent


def build_site(root: Path, site: Path, specifications: Mapping[str, str], url: str | None = None) -> None:
    """Replace the folder `site` by the manual of a repository, and the pages of `specifications`, given by their file names.

    Only the sitemap and the page for 404 need the site's `url`.
    """
    generated = {f"docs/specifications/{name}": text for name, text in specifications.items()}
    tabs = [*read_navigation(root), {"Specifications": sorted(generated)}]
    with tempfile.TemporaryDirectory() as name:
        project = Path(name)
        copy_sources(root, project / "docs", generated)
        shutil.copy(HERE / "manual.css", project / "docs")
        settings = yaml.safe_dump({"nav": tabs, "site_url": url})
        (project / "mkdocs.yml").write_text((HERE / "settings.yml").read_text() + settings)
        command = [sys.executable, "-m", "zensical", "build", "--strict", "--config-file", str(project / "mkdocs.yml")]
        if subprocess.run(command, check=False).returncode != 0:
            raise SystemExit("Zensical could not build the site")
        shutil.rmtree(site, ignore_errors=True)
        shutil.copytree(project / "site", site)
