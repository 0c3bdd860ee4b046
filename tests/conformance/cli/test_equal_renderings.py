"""Applications that render equal objects are searched once."""

from unittest.mock import Mock

import yaml

from kubeproof.conformance.manifests.planning import explorer
from tests.conformance.cli.test_manifests_command import invoke
from tests.conformance.cli.test_pull_requests import commit, folder  # noqa: F401 (a fixture)
from tests.conformance.cli.test_repositories import write
from tests.conformance.manifests import builders as b


def test_equal_renderings_share_their_searches_and_keep_their_own_places(monkeypatch):
    def render(replicas):
        return yaml.safe_dump_all([b.workload("web", replicas), b.budget("web", minAvailable=1)])

    def verify():
        spy.reset_mock()
        _, results = invoke("verify --base HEAD --jobs 1")
        return [violation["file"] for result in results for violation in result.get("violations", ())], spy.call_count

    spy = Mock(wraps=explorer.explore)
    monkeypatch.setattr(explorer, "explore", spy)
    entries = "".join(f'[[manifests]]\nfiles = "{name}.yaml"\nevents = "drain"\n' for name in "abc")
    commit({"kubeproof.toml": entries} | {f"{name}.yaml": render(2) for name in "abc"})
    write({"a.yaml": render(1)})
    _, searches = verify()
    write({"b.yaml": render(1), "c.yaml": render(3)})
    assert verify() == (["a.yaml", "b.yaml"], searches + 1)
