"""A case has one wrong write, with which its later lines and its snapshot agree."""

import json
from pathlib import Path
from random import Random

from benchmarks.wrong_writes.cases import Trial
from benchmarks.wrong_writes.mutations import ACCOUNT
from benchmarks.wrong_writes.scoring import check_case
from tests.conformance.systems.kubernetes.logs.audited import AuditedCluster, list_objects, write_log


def test_only_the_edited_line_counts_as_found(tmp_path):
    cluster = AuditedCluster()
    cluster.roll_out("web")
    for event in cluster.events:
        event["user"] = {"username": ACCOUNT + event["userAgent"].rpartition("/")[2]}
    lease = {"spec": {"renewTime": cluster.events[0]["stageTimestamp"]}}
    (tmp_path / "dump").write_text(json.dumps({"items": [lease, *list_objects(cluster)]}))
    trial = Trial([Path(write_log(tmp_path / "whole", cluster.events))], [tmp_path / "dump"], 10_000)
    cases = [case for case in trial.draw_wrong(Random(1)) if case.kind == "image of a ReplicaSet's pod"]
    case = max(cases, key=lambda case: case.wrong)
    file, line = trial.save(case, tmp_path)
    copies = [json.loads(text).get("responseObject", {}) for text in Path(file).read_text().splitlines()]
    copies += json.loads((tmp_path / "snapshot").read_text())["items"]
    images = [pod["spec"]["containers"][0]["image"] for pod in copies if pod.get("metadata", {}).get("uid") == case.mutant.uid]
    assert len(images) > 2
    assert {*images} == {"example.com/other:1"}
    assert check_case([Path(file)], (file, line)) == "violated"
    assert check_case([Path(file)], (file, 1)) == "violated elsewhere"
