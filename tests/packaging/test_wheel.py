"""The files of a release hold all that the program reads. The wheel is built from the source archive, so it tests both."""

import re
import tarfile
from pathlib import Path
from zipfile import ZipFile

import pytest

from kubeproof.conformance.cli import pages
from tests.blocks import ROOT
from tests.packaging.dependencies import PROJECT
from tests.packaging.release import BUILD_PRODUCTS

pytestmark = [pytest.mark.long, pytest.mark.xdist_group("installations")]

PACKAGES = ("conformance", "impl", "models", "traces")
NAME = f"kubeproof-{PROJECT['version']}"
ARCHIVE = f"{NAME}.tar.gz"
WHEEL = f"{NAME}-py3-none-any.whl"


def test_a_release_has_two_files_that_are_named_after_the_version(dist):
    assert {path.name for path in dist.iterdir()} == {ARCHIVE, WHEEL}


def test_nothing_is_missing(published, dist):
    # The checkout is listed, so that a new file selects this test. Its bytecode is not published.
    files = [path for name in PACKAGES for path in (ROOT / name).rglob("*.*")]
    files += [path for pattern in pages.PATTERNS for path in ROOT.glob(pattern)]
    names = [str(path.relative_to(ROOT)) for path in files]
    wanted = {name for name in names if (published / name).is_file()} | {
        "__init__.py",
        "__main__.py",
        "py.typed",
        "spec.py",
        "testing.py",
    }
    with ZipFile(dist / WHEEL) as wheel:
        packed = {name.removeprefix("kubeproof/") for name in wheel.namelist() if not name.startswith(f"{NAME}.dist-info/")}
    assert packed == wanted


def test_the_archive_has_the_pages_for_those_who_package_it_and_no_products_of_builds(published, dist):
    with tarfile.open(dist / ARCHIVE) as archive:
        names = {str(Path(name).relative_to(NAME)) for name in archive.getnames()}
    assert names >= {"CHANGELOG.md", "LICENSE", "README.md", "SECURITY.md"}
    assert all((published / name).exists() for name in BUILD_PRODUCTS)
    assert names.isdisjoint(BUILD_PRODUCTS)


def test_the_description_has_no_links_into_the_repository(dist):
    with ZipFile(dist / WHEEL) as wheel:
        text = wheel.read(f"{NAME}.dist-info/METADATA").decode()
    assert "the architecture, contributing and the changelog" in text
    assert not re.findall(r"\]\((?!https?:)", text)
