"""The browser for the tests of reports and of the interactive page."""

import shutil

import pytest


@pytest.fixture(scope="module")
def browser():
    """One Chromium for a file. It cannot last the session, as Playwright's event loop would break tests that start their own."""
    playwright = pytest.importorskip("playwright.sync_api")
    chromium = shutil.which("chromium") or shutil.which("google-chrome")
    if chromium is None:
        pytest.skip("no Chromium is installed")
    with playwright.sync_playwright() as started:
        launched = started.chromium.launch(executable_path=chromium)
        yield launched
        launched.close()
