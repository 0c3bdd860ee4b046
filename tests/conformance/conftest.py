"""The browser for the tests of reports and of the interactive page."""

import shutil

import pytest

from tests.timing import TIMEOUT_S


@pytest.fixture(scope="module")
def tab():
    """One tab of Chromium for a file, since each new window costs seconds.

    It cannot last the session, as Playwright's event loop would break tests that start their own.
    """
    playwright = pytest.importorskip("playwright.sync_api")
    chromium = shutil.which("chromium") or shutil.which("google-chrome")
    if chromium is None:
        pytest.skip("no Chromium is installed")
    with playwright.sync_playwright() as started:
        launched = started.chromium.launch(executable_path=chromium, args=["--disable-gpu"])
        opened = launched.new_page(viewport={"width": 1280, "height": 800})
        opened.set_default_timeout(1000 * TIMEOUT_S)
        playwright.expect.set_options(timeout=1000 * TIMEOUT_S)
        yield opened
        launched.close()
