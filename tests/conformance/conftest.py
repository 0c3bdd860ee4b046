"""The browser for the tests of reports and of the interactive page."""

import shutil

import pytest

from tests.timing import TIMEOUT_S

COSTLY_FEATURES = (
    "InitialWebUI PreloadTopChromeWebUI WebUIOmniboxPopup WebUIOmniboxAimPopup WebUIReloadButton"
    " SpareRendererForSitePerProcess RenderDocument"
)
"""Even without a window, Chromium would render its toolbar, and start a spare process and a new frame for each page."""
UNWANTED_FEATURES = (
    "AimEnabled HttpsFirstBalancedModeAutoEnable HttpsUpgrades LensOverlay MediaRouter NetworkTimeServiceQuerying"
    " OptimizationHints PreconnectToSearch PaintHolding AvoidUnnecessaryBeforeUnloadCheckSync"
)
"""These use the network or disturb automation. Playwright disables them too, but Chromium reads only the last list."""
ONLY_LOOPBACK = "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1, EXCLUDE localhost"
"""A later Chromium may use the network for a feature that the list lacks."""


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
        features = ",".join([*COSTLY_FEATURES.split(), *UNWANTED_FEATURES.split()])
        options = ["--disable-gpu", "--disable-software-rasterizer", "--process-per-site", f"--disable-features={features}"]
        launched = started.chromium.launch(executable_path=chromium, args=[*options, ONLY_LOOPBACK])
        opened = launched.new_page(viewport={"width": 1280, "height": 800})
        opened.set_default_timeout(1000 * TIMEOUT_S)
        playwright.expect.set_options(timeout=1000 * TIMEOUT_S)
        yield opened
        launched.close()
