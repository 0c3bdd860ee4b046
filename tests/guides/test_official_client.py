"""The blocks of the guides that need the official Python client. `make test-electors` installs it, and runs them."""

import re
from importlib.util import find_spec

import pytest

from tests.blocks import ROOT, read_block
from tests.guides.terminal import add_options

pytestmark = [pytest.mark.long, pytest.mark.skipif(not find_spec("kubernetes"), reason="`make test-electors` runs it")]


def test_the_marker_of_pytest(terminal):
    terminal.copy(ROOT / "tests/guides/shops/config/default/crd.yaml", "config/crd/shops.yaml")
    block = read_block("docs/control-plane.md", "@pytest.mark")
    request = '    kubernetes.client.CustomObjectsApi().list_cluster_custom_object("example.com", "v1", "shops")\n'
    terminal.write("test_mine.py", f"import kubernetes\nimport pytest\n{block}{request}")
    assert "1 passed" in terminal.run("python -m pytest -q")


def test_the_example_of_an_elector_and_its_configuration(terminal):
    """Both commands mostly wait, so they run concurrently."""
    prepare, install, test = read_block("docs/electors.md", "pip install").splitlines()
    terminal.run(prepare)
    terminal.run(f"PIP_NO_INDEX=1 {install}")
    terminal.write("kubeproof.toml", read_block("docs/electors.md", "[[conform.elector]]") + 'only = "^partition-silent$"\n')
    terminal.write("bin/driver", "#!/usr/bin/env python\n" + terminal.read("examples/electors/driver.py"))
    with terminal.start("chmod +x bin/driver; kubeproof verify") as verified:
        output = terminal.run(add_options(test, "--only '^partition-silent$' --out runs"), 1)
        assert "no_deadline" in verified.read()
    printed = mask_figures(output)
    for line in read_block("docs/electors.md", "VIOLATED").splitlines():
        # The guide has the result for a driver in the current folder.
        start = re.split(r"\.\.\.|driver\.py", line)[0]
        assert mask_figures(start) in printed, output


def mask_figures(text):
    """Hide the times, and whether the fault has met a read or a write."""
    return " ".join(re.sub(r"[\d.]+ s\b|\w+ request:", "_", text).split())
