"""Makes the pictures in docs/images from the pages of real results: `python -m tools.pictures`. It needs Chromium on the PATH."""

import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from playwright.sync_api import Browser, sync_playwright

ROOT = Path(__file__).parents[1]
PICTURES = {
    "rollout": ("manifests examples/chart.yaml --nodes 3 --event rollout", ".story"),
    "incident": ("check examples/failover", ".time-axis .chart"),
    "outages": ("failover examples/cluster.yaml --seeds 1", ".outages"),
    "report": ("explore election-no-fencing", ".run .lanes"),
}
"""For each picture, the command that writes a page, and the selector of the element to photograph."""
WIDTHS = {"report": 1100}
"""The pages that need a wider window, so that the element does not scroll."""
STEPPING = "deleted_claim", 2
"""The documented hazard in the picture of the interactive page, and how many steps before its end the picture is taken."""


def main() -> None:
    with tempfile.TemporaryDirectory() as folder, sync_playwright() as playwright:
        shutil.copytree(ROOT / "conformance/cli/examples", Path(folder, "examples"))
        browser = playwright.chromium.launch(executable_path=shutil.which("chromium"))
        tab = browser.new_page(device_scale_factor=2)
        for name, (command, selector) in PICTURES.items():
            page = Path(folder, f"{name}.html")
            # These examples are violated, so their exit code is not 0. A missing page fails below.
            subprocess.run([sys.executable, "-m", "kubeproof", *command.split(), "--report", page], cwd=folder, check=False)
            tab.set_viewport_size({"width": WIDTHS.get(name, 900), "height": 700})
            tab.goto(page.as_uri())
            tab.locator(selector).first.screenshot(path=ROOT / f"docs/images/{name}.png")
        photograph_stepping(browser)
        browser.close()


def photograph_stepping(browser: Browser) -> None:
    """Take the picture of `explore failover --interactive`."""
    hazard, steps_back = STEPPING
    tab = browser.new_page(viewport={"width": 1500, "height": 900}, device_scale_factor=1.5)
    command = [sys.executable, "-m", "kubeproof", "explore", "failover", "--interactive"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as server:
        assert server.stdout is not None
        try:
            tab.goto(server.stdout.readline().strip())
            tab.locator("#hazards a", has_text=hazard).click()
            tab.locator("#path a").nth(-1 - steps_back).click()
            tab.wait_for_selector("#path .is-ahead")
            tab.screenshot(path=ROOT / "docs/images/stepping.png")
        finally:
            server.terminate()


if __name__ == "__main__":
    main()
