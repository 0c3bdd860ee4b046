"""A patch names the kustomization if that overrides its fields. The oracle is to edit the named file, and to run again."""

import shutil
from pathlib import Path

import pytest

import kubeproof
from kubeproof.conformance.manifests.explanations.patches import find_overridden
from tests.conformance.manifests.explanations import shops

OVERLAY = "so change prod/kustomization.yaml:1, or an overlay or patch that it uses, to render this"


def check(replicas, overlay, *, suggestions=False):
    shops.saved(Path("base"), [shops.workload(replicas=replicas), shops.budget(minAvailable=2)])
    Path("base/kustomization.yaml").write_text("resources: [shop.yaml]")
    Path("prod/kustomization.yaml").write_text(f"resources: [../base]\nnamePrefix: prod-\n{overlay}")
    [result] = kubeproof.manifests("prod", events=["drain"], nodes=3, jobs=1, suggestions=suggestions)
    return result


def list_comments(result):
    return [line[2:] for line in result.violations[0]["suggestions"][0]["patch"].splitlines() if line.startswith("# ")]


@pytest.mark.long
@pytest.mark.skipif(not (shutil.which("kustomize") or shutil.which("kubectl")), reason="kustomize is not on the PATH")
def test_a_patch_names_the_file_in_which_it_takes_effect(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for folder in ("base", "prod"):
        Path(folder).mkdir()
    scaled = "replicas: [{name: web, count: %d}]"
    overridden = check(1, scaled % 2, suggestions=True)
    assert list_comments(overridden) == ["spec.replicas is 1 in base/shop.yaml:1, but 2 when rendered", OVERLAY]
    assert not check(3, scaled % 2).holds
    assert check(1, scaled % 3).holds
    other_field = check(2, "images: [{name: shop, newTag: '2'}]", suggestions=True)
    assert list_comments(other_field) == ["merge into base/shop.yaml:1"]


MAIN = {"name": "main", "image": "shop:1"}


@pytest.mark.fast
@pytest.mark.parametrize(
    ("patch", "written", "rendered", "expected"),
    [
        ({"a": {"b": 3}}, {"a": {"b": 1, "c": 1}}, {"a": {"b": 1, "c": 2}}, []),
        ({"a": {"b": None}}, {}, {"a": {"b": 2}}, [("a.b", None, 2)]),
        ({"a": [3]}, {"a": [1]}, {"a": [1, 2]}, [("a", [1], [1, 2])]),
        ({"containers": [MAIN]}, {"containers": [MAIN]}, {"containers": [{"name": "proxy"}, MAIN]}, []),
        (
            {"containers": [MAIN]},
            {"containers": [MAIN]},
            {"containers": [MAIN | {"image": "shop:2"}]},
            [("containers[main].image", "shop:1", "shop:2")],
        ),
    ],
)
def test_only_the_fields_of_the_patch_are_compared(patch, written, rendered, expected):
    assert [*find_overridden(patch, written, rendered)] == expected
