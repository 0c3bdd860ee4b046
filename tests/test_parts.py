"""The table of parts in docs/generated/parts.md omits nothing of the catalogues, and each cell has its evidence."""

from fnmatch import fnmatch
from functools import cache
from pathlib import Path

import pytest
import yaml

from kubeproof.conformance import catalogue
from kubeproof.conformance.commands.verify.components import COMPONENTS, DESIGNS, NO_CRASH, Missing
from kubeproof.conformance.scenarios.scenario import FULL, QUICK, list_shipped, load
from kubeproof.conformance.systems.kubernetes.scripted.model import Executions
from kubeproof.conformance.systems.kubernetes.scripted.scripts import SCRIPTS
from kubeproof.conformance.systems.kubernetes.write_validation.subjects import SUBJECTS
from kubeproof.impl.cloud import Cloud
from kubeproof.impl.controllers import all_controllers
from kubeproof.models.catalogue import NAMES

ROOT = Path(__file__).parents[1]
every = pytest.mark.parametrize("part", COMPONENTS, ids=[part.name for part in COMPONENTS])


def list_names(controllers):
    """The node lifecycle controller is known by its account."""
    return {(each.flag_name or each.name) for each in controllers} - {"node-controller"}


@cache
def list_crashed(name):
    """Return the controllers that write and crash in a script, or the specifications that another failover refines."""
    scenario = load(name)
    settings = scenario.size | scenario.options
    faults = settings.get("fault", "crash" if scenario.system == "failover" else "").split(",")
    if "etcd-leader" in faults:
        return {"api"}
    if not (settings.get("crashes") or "crash" in faults):
        return set()
    if scenario.system != "scripted":
        return {*scenario.refines}
    script = SCRIPTS[settings["script"]]()
    controllers = [*script.controllers, *(script.cloud_controllers(Cloud()) if script.cloud_controllers else ())]
    actors = {step.what.actor for step in Executions(script, frozenset(), 0).execute(()) if not isinstance(step.what, str)}
    return list_names(each for each in controllers if each.name in actors) or ({"kubelets"} if script.kubelets else set())


def test_each_specification_has_a_part():
    assert {name for part in COMPONENTS for name in part.specifications.split()} == {*NAMES}
    assert {*DESIGNS} == {path.stem for path in (ROOT / "models/designs").glob("[a-z]*.py")}


def test_a_controller_without_a_specification_is_compared_by_the_corpus():
    """The result of the main job says so."""
    families = yaml.safe_load((ROOT / "tools/corpus/families.yaml").read_text())["families"]
    for part in COMPONENTS:
        if not (part.specifications or part.design):
            family = part.comparison.removeprefix("traces/real/corpus/").removesuffix(".*")
            assert any(fnmatch(part.source.removesuffix(".py"), pattern) for pattern in families[family]["files"]), part.name


def test_each_controller_has_a_part_and_its_writes_are_explained():
    listed = {name for part in COMPONENTS for name in part.controllers.split()}
    assert listed == {subject.name for subject in SUBJECTS}
    assert listed >= list_names(all_controllers())


@every
def test_its_code_its_reader_and_its_comparison_exist(part):
    assert (ROOT / "impl" / part.source).exists()
    assert isinstance(part.traces, Missing) or part.traces in {each.name for each in catalogue.SUBJECTS if each.formats}
    assert isinstance(part.comparison, Missing) or any(ROOT.glob(part.comparison))


@every
def test_it_crashes_in_its_scenario_or_in_no_script(part):
    controllers = {*part.controllers.split()}
    if part.failover is NO_CRASH:
        names = [path.stem for group in (QUICK, FULL) for path in list_shipped(group) if path.stem.startswith("scripted")]
        assert [name for name in names if list_crashed(name) & controllers] == []
    else:
        assert list_crashed(part.failover) & {*controllers, *part.specifications.split()}
