"""The designs of an independent prototype get its results, or better ones. It replayed whole executions, and shares no search."""

import json
import re
from functools import partial

import pytest
import yaml

from benchmarks.mutants.mutations import Mutation, apply
from tests.commands import run
from tests.recorded import EXTERNAL

PROTOTYPE = EXTERNAL.parent / "prototypes" / "one_file"
TABLE = PROTOTYPE / "EXPECTED.tsv"
ROWS = [line.split("\t") for line in TABLE.read_text().splitlines()[1:]] if TABLE.exists() else []
PODS = "impl/controllers/pod_garbage_collector.py"
VOLUMES = "impl/controllers/volume_protection.py"
MISTAKES = {
    "no-live-read-of-the-node": (PODS, 'name in due and (yield get(NODES.path("", name))).code == 404', "name in due"),
    "pod-not-marked-failed": (PODS, 'message, "Failed", is_forced', 'message, "", is_forced'),
    "no-quarantine": (PODS, "if name in due and (yield", "if (yield"),
    "released-counts-as-bound": (VOLUMES, '.get("phase") != "Bound"', '.get("phase") not in ("Bound", "Released")'),
    "release-without-resourceversion": (VOLUMES, '{"finalizers": left}', '{"finalizers": left, "resourceVersion": ""}'),
    "finalizer-not-restored": (VOLUMES, "yield from _restore(PERSISTENT_VOLUMES, key, volume, VOLUME)", "pass"),
}
"""The prototype's patches, for the present lines."""


def plant(mistake):
    apply(Mutation.of(*MISTAKES[mistake]))


def find_samples(name, variant, folder):
    path = PROTOTYPE / "designs" / f"{name.removesuffix('_retry')}.yaml"
    if variant:
        nodes = [each for each in yaml.safe_load_all(path.read_text()) if each["kind"] == "Node"]
        path = folder / "nodes.yaml"
        path.write_text(yaml.safe_dump_all(nodes))
    return ["--samples", str(path)] if path.exists() else []


@pytest.mark.slow
@pytest.mark.skipif(not ROWS, reason=f"{TABLE} is absent")
@pytest.mark.parametrize("row", ROWS or [None], ids=lambda row: "-".join(filter(None, row[:3])) if row else "")
def test_a_row_of_the_prototype_has_its_result_or_a_better_one(row, tmp_path):
    title, mistake, proof, expected, _ = row
    name, _, variant = title.partition(",")
    options = find_samples(name, variant, tmp_path)
    arguments = ["explore", str(PROTOTYPE / "designs" / f"{name}.py"), "--json", "--out", str(tmp_path / "out"), *options]
    done = run(arguments, patches=[partial(plant, mistake)] if mistake else [])
    if expected.startswith("invalid"):
        assert done.returncode == 3
        assert "cronjob-controller" in done.stdout + done.stderr
        return
    result = json.loads(done.stdout)
    needs_fault = {each["property"]: each["needs_fault"] for each in result["design"]["violations"]}
    violated = re.findall(r"\w+_\w+", expected) or re.findall(r"\w+_\w+", proof)
    if expected.startswith("unknown"):
        assert done.returncode == 2
        assert "never took the decision" in done.stdout
    elif "a defect of the reference" in expected:
        # That defect is repaired. But Kubernetes waits only six minutes for a node that is not ready.
        (path,) = [each["sentences"] for each in result["design"]["violations"] if each["property"] in violated]
        assert "a user sets ready=false in Node n1" in path
    elif "violated" in expected:
        assert {*violated} <= needs_fault.keys()
        assert "with a fault" not in expected or all(needs_fault[each] for each in violated)
        assert "the design is followed" not in expected or "follows_specification" not in needs_fault
    elif expected.startswith("missed"):
        assert needs_fault == {"removes_only_failed": True}  # That is the result without the mistake.
    else:
        assert done.returncode == 0, result["message"]
