"""No failure of a program, a download, a file or a worker, no slow clock and no lack of memory lets a pull request pass that
must block, or spoils the next run.
"""

import os
import re
import shutil
import zlib
from contextlib import suppress
from itertools import product
from random import Random
from unittest.mock import patch

import pytest
import yaml

from kubeproof.conformance.manifests.explanations import new_outages
from kubeproof.conformance.run.disk import kept
from kubeproof.conformance.systems.kubernetes.inputs.rendering import rendering
from tests.commands import run
from tests.conformance.cli.test_blocking import BLOCKING
from tests.conformance.cli.test_gate_coverage import RECREATE, serve
from tests.conformance.cli.test_pull_requests import commit, configure
from tests.conformance.cli.test_repositories import CHART, SINGLE, needs_helm, needs_kustomize, write
from tests.conformance.manifests.reading.test_reading import BOTH
from tests.conformance.systems.kubernetes.inputs.gitops.test_gitops import make_application, make_kustomization
from tests.conformance.systems.kubernetes.inputs.remote.servers import Handler
from tests.conformance.systems.kubernetes.inputs.remote.test_remote_inputs import BASES, make_overlay, make_release
from tests.fault_injection import OPTIONS, Fault, Injector, list_faults, may_last

pytestmark = [pytest.mark.long, needs_helm, needs_kustomize]
NAMES = ["plain", "update", "helm", "kustomize", "flux", "argo", "file", "git"]
SEARCHED = ["recreate", "budget"]
"""These have two events, and thus workers."""
DOWNLOADED = ["flux", "file", "git"]
CASES = [
    *product(["worker"], SEARCHED, [True, False]),
    *product(["timer", "request"], DOWNLOADED, [True, False]),
    *product(["clock", "memory"], [*SEARCHED, "update", "flux"], [True, False]),
    # These are most of the faults. An acceptance can only make a pass more likely.
    *product(["program", "watchdog", "file"], NAMES, [True]),
]
"""Each has a kind of fault, a pull request, and whether it has the `ACCEPTANCES`."""
IN_CI = {"worker": "recreate", "clock": "budget", "memory": "recreate", "request": "flux", "program": "helm", "file": "kustomize"}
ACCEPTANCES = """
accept = [{ property = "left_out", reason = "remote" }, { property = "left_out", object = "deployment/web", reason = "large" }]
"""
HEALTHY = Fault()


def make_change(name, url):
    """Return the files of a base, and those that a change edits. Only its base shows that `update` or `recreate` must block."""
    chart = {file: text for file, text in CHART.items() if "small" not in file}
    one_replica = {"charts/web/values.yaml": "replicas: 1"}

    def scale(resource, others):
        return others | make_overlay(resources=[resource]), make_overlay(
            resources=[resource], replicas=[{"name": "web", "count": 1}]
        )

    def release(version):
        return {"root.yaml": make_kustomization("apps"), "apps/web.yaml": make_release(version, url)["a.yaml"]}

    return {
        "plain": ({"web.yaml": BOTH}, {"web.yaml": SINGLE}),
        "recreate": (serve(), serve(strategy=RECREATE)),
        "budget": (serve(2), {"budget.yaml": yaml.safe_dump(BLOCKING)}),
        "update": (chart, {file: text.replace("app: web", "app: other") for file, text in chart.items()}),
        "helm": (chart, one_replica),
        "kustomize": scale("web.yaml", {"web/web.yaml": BOTH}),
        "flux": (release("1.0.0"), release("2.0.0")),
        "argo": (chart | {"root.yaml": make_application("web", path="charts/web")}, one_replica),
        "file": scale(f"{url}/web.yaml", {}),
        "git": scale(f"{url}/their/bases.git//base?ref=main", {}),
    }[name]


class Runner:
    """A pull request on a machine with a cache of its own."""

    def __init__(self, name, server, home, kind="", *, accepts=False):
        server.commit(BASES)
        (server.folder / "web.yaml").write_text(BOTH)
        base, change = make_change(name, server.url)
        events = '"next_rollout", "drain"' if name in SEARCHED else '"drain"'
        # The search for a fix is much the same in all, and would take most of the time.
        entry = 'files = "."' if name in ("plain", "helm", "budget") else 'files = ".", no_suggestions = true'
        settings = f"download_from = {[server.host]}\n{configure(entry, events)['kubeproof.toml']}"
        commit(base | {"kubeproof.toml": settings + ACCEPTANCES * accepts})
        write(change)
        self.folder = home / "machine"
        self.cache = self.folder / "cache"
        self.log = home / "log"
        self.folder.mkdir()
        self.expected = 3 if name == "update" else 1
        assert self.verify(Fault(kind)) == self.expected
        self.points = self.log.read_text().split()
        self.sound_caches = {frozenset()}

    def verify(self, fault=HEALTHY, *patches):
        self.log.write_text("")
        arguments = ["verify", "--base=HEAD", "--jobs=1", *OPTIONS.get(fault.kind, ())]
        injector = Injector(fault, self.folder, self.log)
        variables = os.environ | {"TMPDIR": str(self.folder), "XDG_CACHE_HOME": str(self.cache), kept.SWITCH: "0"}
        respond = Handler._respond
        with patch.object(Handler, "_respond", lambda *arguments: injector.spoil_response(*respond(*arguments))):
            return run(arguments, variables=variables, patches=[injector.install, *patches]).returncode

    def find_flaw(self, fault, *patches):
        """Return what goes wrong if a fault occurs once, or from then on."""
        shutil.rmtree(self.cache, ignore_errors=True)
        code = self.verify(fault, *patches)
        points = self.log.read_text().split()
        # A spoilt file or output may look like an error of the input.
        if code not in ((self.expected, 2) if fault.kind in (*OPTIONS, "timer") else (1, 2, 3)):
            return f"{fault} gives the exit code {code}"
        cache = describe_cache(self.cache)
        if cache not in self.sound_caches and self.verify() != self.expected:
            return f"{fault} spoils the next run"
        self.sound_caches.add(cache)
        if may_last(fault, points) and not fault.is_lasting:
            return self.find_flaw(fault._replace(is_lasting=True), *patches)
        return None


def describe_cache(folder):
    """Return the content of a cache without the times of its results. Many faults leave the same, which one run can test."""
    entries = set()
    for path in folder.rglob("*"):
        content = path.read_bytes() if path.is_file() else b""
        with suppress(zlib.error):
            content = re.sub(rb'"(time|seconds)":[^,]*', b"", zlib.decompress(content[kept._CHECKSUM_BYTES :]))
        entries.add((path, content))
    return frozenset(entries)


@pytest.mark.parametrize(
    ("kind", "name", "accepts", "extent"),
    [
        *[(kind, name, True, "sample") for kind, name in IN_CI.items()],
        *[pytest.param(*case, "all", marks=pytest.mark.slow) for case in CASES],
    ],
)
def test_no_fault_lets_a_change_pass_or_spoils_the_next_run(kind, name, accepts, extent, server, home):
    runner = Runner(name, server, home, kind, accepts=accepts)
    faults = list_faults(kind, runner.points)
    assert faults
    if extent == "sample":
        faults = [Random(name).choice(faults)]
    flaws = [*filter(None, map(runner.find_flaw, faults))]
    print(f"{len(faults)} faults, {len(runner.sound_caches)} states of the cache", *flaws, sep="\n")
    assert flaws == []


@pytest.mark.parametrize(
    ("name", "share"),
    [("file", 0.5), *[pytest.param(name, share, marks=pytest.mark.slow) for name in NAMES[1:] for share in (0, 0.6)]],
)
def test_no_damaged_file_of_the_cache_changes_the_result(name, share, server, home):
    runner = Runner(name, server, home)
    files = [file for file in sorted(runner.cache.rglob("*")) if file.is_file()]
    assert files
    for file in files:
        content = file.read_bytes()
        file.write_bytes(content[: int(len(content) * share)])
        assert runner.verify() == runner.expected, file
        file.write_bytes(content)


def trust_any_output():
    rendering.add_end_mark = lambda chart, _: chart
    rendering.remove_end_mark = lambda output: output


def test_the_injection_finds_a_planted_trust_in_helm(server, home):
    runner = Runner("helm", server, home, "program")
    faults = [fault for fault in list_faults("program", runner.points[::-1]) if fault.way == "empty"]
    assert any(runner.find_flaw(fault, trust_any_output) for fault in faults)


def trust_any_gap():
    shows_outage = new_outages._shows_outage
    new_outages._shows_outage = lambda outcome, *others: bool(outcome.gaps) or shows_outage(outcome, *others)


def test_the_injection_finds_a_planted_trust_in_an_unfinished_search(server, home):
    runner = Runner("recreate", server, home, "worker")
    assert "exit code 0" in runner.find_flaw(Fault("worker", "killed", "1"), trust_any_gap)
