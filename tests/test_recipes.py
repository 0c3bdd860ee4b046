"""Whoever adds a rule or a controller by the recipes of CONTRIBUTING.md is told which table still lacks it.

The other tables of these recipes have such a test beside their own tests.
"""

import re
from collections.abc import Collection
from pathlib import Path
from typing import NamedTuple

import pytest

from kubeproof.conformance.conform.cluster.comparison.controllers import SUBJECTS
from kubeproof.conformance.conform.cluster.survey import load_probes
from kubeproof.conformance.conform.cluster.trace import actors
from kubeproof.conformance.conform.generated.grammar import load_families
from kubeproof.conformance.operators.harness.control_plane.rules import ESTABLISHED_BY, list_rules_without_row
from kubeproof.conformance.systems.kubernetes.rules.authority import WRITABLE
from kubeproof.impl.control_plane.names import ACCOUNTS, ALL_ACCOUNTS
from kubeproof.impl.controllers import all_controllers

ROOT = Path(__file__).parents[1]
KUBERNETES = "conformance/systems/kubernetes"
TOKENS, AUTOSCALER = "tokens-controller", "horizontal-pod-autoscaler"
NAMESPACES, QUOTAS = "namespace-controller", "resourcequota-controller"
UNTESTED_IN_CLUSTERS = {TOKENS: "`conform cluster` watches no Secrets", AUTOSCALER: "`conform cluster` tests no HPAs"}


class Table(NamedTuple):
    """The service accounts of the controllers that a table has, and of those that it omits, each with the reason."""

    listed: Collection[str]
    omitted: dict[str, str]


def list_accounts(flag_names):
    return {ALL_ACCOUNTS.get(name, name) for name in flag_names}


def list_attributed():
    """Return those to whom actors.py attributes writes, in its tables or in its functions."""
    literals = re.findall(r'"([a-z-]+)"', Path(actors.__file__).read_text())
    return {*literals, actors.NAMESPACES, *actors.OF_WORKLOAD.values(), *actors.OF_FINALIZER.values()}


TABLES = {
    "impl/control_plane/names.py": Table(ACCOUNTS.values(), {}),
    f"{KUBERNETES}/rules/authority.py": Table(
        WRITABLE,
        dict.fromkeys((NAMESPACES, TOKENS, "root-ca-cert-publisher", "service-account-controller"), "it updates none of KINDS"),
    ),
    "conformance/operators/harness/control_plane/rules.py": Table(
        list_accounts(name for names in ESTABLISHED_BY.values() for name in names),
        dict.fromkeys((TOKENS, "pod-garbage-collector", "pv-protection-controller"), "it has no rule about the converged state"),
    ),
    "conformance/conform/generated/families": Table(
        list_accounts(name for family in load_families().values() for name in (*family.replaces, *family.needs)),
        {TOKENS: "only a written plan tests it"},
    ),
    "conformance/conform/cluster/comparison/controllers.py": Table(
        {subject.actor for subject in SUBJECTS},
        UNTESTED_IN_CLUSTERS | {NAMESPACES: "actors.py decides without a sync", QUOTAS: "reference.py compares its amounts"},
    ),
    "conformance/conform/cluster/trace/actors.py": Table(
        list_attributed(), UNTESTED_IN_CLUSTERS | {QUOTAS: "it creates and deletes nothing"}
    ),
    "conformance/conform/cluster/survey.yaml": Table(list_accounts(load_probes()), UNTESTED_IN_CLUSTERS),
}


@pytest.mark.parametrize("path", TABLES)
def test_a_table_has_each_controller_or_a_reason_to_omit_it(path):
    listed, omitted = TABLES[path]
    missing = {controller.name for controller in all_controllers()} - {*listed}
    assert missing <= omitted.keys(), f"add {sorted(missing - omitted.keys())} to {path}, or give the reason in this test"
    assert missing == omitted.keys(), "a reason to omit a controller is out of date"


def test_the_recipe_for_a_controller_links_each_table():
    recipe = (ROOT / "CONTRIBUTING.md").read_text().partition("\n## A controller\n")[2].partition("\n## ")[0]
    assert [path for path in TABLES if f"]({path})" not in recipe] == []


def test_each_rule_about_the_converged_state_names_its_controllers():
    assert list_rules_without_row() == [], (
        "add these rules to ESTABLISHED_BY in conformance/operators/harness/control_plane/rules.py"
    )
