"""Users can edit the numbers that controllers keep in annotations. The expected values follow Go's strconv."""

import pytest

from kubeproof.impl.apiserver.registry.deployment import ROLLBACK
from kubeproof.impl.controllers import job_pods
from kubeproof.impl.controllers.deployment_revisions import HISTORY, REVISION, annotations_of, sort_by_revision
from kubeproof.impl.controllers.rollout import DESIRED
from tests.impl.controllers.bench import names, new_image
from tests.impl.controllers.test_deployment import deployed, sizes


def annotate(annotations):
    return {"metadata": {"annotations": annotations}}


def edit_replica_set(annotations):
    bench = deployed(replicas=1)
    bench.patch("ReplicaSet", *names(bench.all("ReplicaSet")), annotate(annotations))
    return bench


@pytest.mark.parametrize(
    ("text", "revision", "history", "following"),
    [
        ("first", "first", None, "1"),
        ("9" * 19, "9" * 19, None, "1"),
        ("\N{FULLWIDTH DIGIT SEVEN}", "\N{FULLWIDTH DIGIT SEVEN}", None, "1"),
        ("+07", "+07", None, "8"),
        ("-3", "1", "-3", "2"),
        ("", "1", "", "2"),
    ],
)
def test_a_deployment_follows_an_edited_revision(text, revision, history, following):
    bench = edit_replica_set({REVISION: text})
    assert annotations_of(bench.get("Deployment", "web"))[REVISION] == revision
    assert annotations_of(*bench.all("ReplicaSet")).get(HISTORY) == history
    bench.patch("Deployment", "web", new_image("app:2"))
    assert annotations_of(bench.get("Deployment", "web"))[REVISION] == following


def test_without_a_numbered_revision_annotations_are_copied_only_with_another_change():
    bench = edit_replica_set({REVISION: "first"})
    bench.patch("Deployment", "web", annotate({"team": "a"}))
    assert "team" not in annotations_of(*bench.all("ReplicaSet"))
    bench.patch("Deployment", "web", {"spec": {"replicas": 2}})
    assert "team" in annotations_of(*bench.all("ReplicaSet"))


@pytest.mark.parametrize("text", ["many", "01", "+2"])
def test_a_size_that_is_no_other_count_does_not_stop_a_rollout(text):
    bench = edit_replica_set({DESIRED: text})
    bench.patch("Deployment", "web", new_image("app:2"))
    assert sizes(bench) == {"app:1": 0, "app:2": 1}


def test_a_revision_that_is_no_number_is_sorted_by_age():
    revisions = {"a": "2", "b": "1", "c": "first"}
    found = [
        {"metadata": {"name": name, "creationTimestamp": name, "annotations": {REVISION: revisions[name]}}} for name in "abc"
    ]
    assert [each["metadata"]["name"] for each in sort_by_revision(found)] == ["b", "a", "c"]


@pytest.mark.parametrize(
    ("text", "image", "left"),
    [("0", "app:1", set()), ("1", "app:1", set()), ("7", "app:2", {"team"})],
)
def test_an_annotation_rolls_a_deployment_back(text, image, left):
    bench = deployed(replicas=1)
    bench.patch("Deployment", "web", new_image("app:2"))
    bench.patch("Deployment", "web", annotate({"team": "a"}))
    bench.patch("Deployment", "web", annotate({ROLLBACK: text}))
    assert sizes(bench)[image] == 1
    assert annotations_of(bench.get("Deployment", "web")).keys() == {REVISION, *left}


@pytest.mark.parametrize(
    ("text", "index", "failures"), [("+1", 1, 1), ("-2", -1, 0), (str(2**31), 2**31, 0), ("9" * 5000, -1, 0)], ids=range(4)
)
def test_the_numbers_of_an_indexed_pod(text, index, failures):
    pod = annotate({job_pods.INDEX: text, job_pods.FAILURES: text})
    assert (job_pods.index_of(pod), job_pods.failures_of(pod)) == (index, (failures, 0))
