"""Take the screenshots of the documentation. Needs Playwright and a Chromium on the PATH: python docs/images/make.py"""

import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from playwright.sync_api import sync_playwright

EXAMPLES = Path(__file__).parents[2] / "conformance/cli/examples"
PICTURES = {
    "report.png": (["explore", "election-no-fencing", "--report"], ".run"),
    "incident.png": (["report", "examples/failover", "--out"], ".time-axis"),
}
"""For each file, the command that writes a page, and the element of that page."""


def main() -> None:
    with tempfile.TemporaryDirectory() as folder, sync_playwright() as playwright:
        page_file = Path(folder) / "report.html"
        browser = playwright.chromium.launch(executable_path=shutil.which("chromium"))
        page = browser.new_page(viewport={"width": 900, "height": 700}, device_scale_factor=2)
        for name, (command, element) in PICTURES.items():
            subprocess.run([sys.executable, "-m", "kubeproof", *command, page_file], cwd=EXAMPLES.parent, check=False)
            page.goto(page_file.as_uri())
            page.locator(element).screenshot(path=Path(__file__).with_name(name))
        browser.close()


if __name__ == "__main__":
    main()
