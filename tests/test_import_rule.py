"""The import rules: what `models` and `impl` may import, and which way the folders of `conformance` depend on each other."""

from __future__ import annotations

import ast
import re
import sys
from collections.abc import Iterable, Iterator, Mapping
from functools import cache
from graphlib import CycleError, TopologicalSorter
from pathlib import Path
from pkgutil import iter_modules

import pytest

from kubeproof.conformance.run.results.details.kinds import KINDS

ROOT = Path(__file__).parent.parent
PACKAGES = ("kubeproof.impl", "kubeproof.conformance", "kubeproof.conformance.systems")
"""What is imported from these are packages."""
CODE = re.compile(r'"(conformance(?:\.\w+)+(?::\w+)?)"')
MODELS_MAY_IMPORT = {"z3"}

ENGINES = {"run", "explore", "refinement", "proofs", "histories", "workers", "validation", "reuse"}
ABOVE_SUBJECTS = {"catalogue", "check", "scenarios", "outages", "manifests", "interactive", "commands", "cli"}
SHARED_BY_KUBERNETES = {f"systems/kubernetes/{folder}" for folder in ("objects", "rules", "in_process", "inputs")}


@cache
def find_imports(source: str) -> list[ast.AST]:
    """Return the import statements at any depth. A walk through all expressions would take several times as long."""
    nodes: list[ast.AST] = [ast.parse(source)]
    for node in nodes:
        for block in ("body", "orelse", "finalbody", "handlers", "cases"):
            nodes.extend(getattr(node, block, ()))
    return [node for node in nodes if isinstance(node, ast.Import | ast.ImportFrom)]


def imported_modules(source: str) -> Iterator[str]:
    """Absolute names of everything that a source text imports; a relative import yields its leading dots."""
    for node in find_imports(source):
        yield from _list_imported(node)


def _list_imported(node: ast.AST) -> list[str]:
    if isinstance(node, ast.Import):
        return [alias.name for alias in node.names]
    if isinstance(node, ast.ImportFrom):
        return ["." * node.level + (node.module or "")]
    return []


# ---- models and impl


def forbidden(package: str, source: str) -> list[str]:
    """The imports of a source text in `package` that break the rule."""
    broken = []
    for module in imported_modules(source):
        top = module.split(".")[0]
        own = module == f"kubeproof.{package}" or module.startswith(f"kubeproof.{package}.")
        outside = top in sys.stdlib_module_names or (package == "models" and top in MODELS_MAY_IMPORT)
        if not own and not outside:
            broken.append(module)
    return broken


@pytest.mark.parametrize("package", ["models", "impl"])
def test_import_rule(package: str) -> None:
    files = sorted((ROOT / package).rglob("*.py"))
    assert files, f"no Python files in {package}/"
    broken = {str(file.relative_to(ROOT)): names for file in files if (names := forbidden(package, file.read_text()))}
    assert not broken


@pytest.mark.parametrize(
    ("package", "source", "names"),
    [
        ("impl", "import kubeproof.models.raft", ["kubeproof.models.raft"]),
        ("impl", "from kubeproof.conformance import run", ["kubeproof.conformance"]),
        ("impl", "import msgspec", ["msgspec"]),
        ("impl", "from ..models import raft", ["..models"]),
        ("models", "from kubeproof.impl.raft import RawNode", ["kubeproof.impl.raft"]),
        ("impl", "import heapq\nfrom kubeproof.impl.raft import RawNode", []),
        ("models", "import z3", []),
    ],
)
def test_the_rule_finds_what_it_forbids(package: str, source: str, names: list[str]) -> None:
    assert forbidden(package, source) == names


STORES = ("kubeproof.impl.store", "kubeproof.impl.etcd")
USE_THE_API = ("client", "scheduler", "controllers", "cloud", "node")
"""The control plane's packages but the API server."""


def imported_stores(source: str) -> list[str]:
    """The stores that a source text imports."""
    return [name for name in _imported_names(source) if f"{name}.".startswith(tuple([f"{store}." for store in STORES]))]


def test_only_the_api_server_accesses_the_store() -> None:
    files = [file for package in USE_THE_API for file in sorted((ROOT / "impl" / package).rglob("*.py"))]
    assert files
    assert not {str(file.relative_to(ROOT)): stores for file in files if (stores := imported_stores(file.read_text()))}


@pytest.mark.parametrize(
    ("source", "stores"),
    [
        ("from kubeproof.impl.store import Server", ["kubeproof.impl.store"]),
        ("from kubeproof.impl import store", ["kubeproof.impl.store"]),
        ("import kubeproof.impl.etcd.member", ["kubeproof.impl.etcd.member"]),
        ("from kubeproof.impl.apiserver.messages import Request", []),
        ("from kubeproof.impl.stores import other", []),
    ],
)
def test_imports_of_the_store_are_found(source: str, stores: list[str]) -> None:
    assert imported_stores(source) == stores


def test_traces_are_data() -> None:
    assert not list((ROOT / "traces").rglob("*.py"))


# ---- refinement mappings

RECORDS = {
    "apiserver.messages": {"Request"},
    "apiserver.storage.objects": {"decoded"},
    "client.requests": {"Resource", "LEASES", "NODES", "SERVICES"},
    "cloud.calls": {"CreateRoute", "DeleteRoute", "EnsureLoadBalancer", "EnsureLoadBalancerDeleted", "UpdateLoadBalancer"},
    "cloud.cloud": {"State"},
    "controllers.garbage_collector": {"Item"},
    "release": {"Behaviour"},
    "scheduler.binding": {"Binding", "Point"},
    "scheduler.cache": {"CacheState"},
}
"""What a mapping of Kubernetes needs of impl/ to read states and requests. If it decided with more, it would share mistakes."""


def list_deciding_imports(source: str) -> list[str]:
    """The names that a source text imports from impl/, other than its records."""
    allowed = {f"kubeproof.impl.{module}.{name}" for module, names in RECORDS.items() for name in names}
    names = [
        f"{node.module}.{alias.name}" if isinstance(node, ast.ImportFrom) else alias.name
        for node in find_imports(source)
        for alias in node.names
    ]
    return [name for name in names if f"{name}.".startswith("kubeproof.impl.") and name not in allowed]


def test_a_mapping_decides_nothing_with_code_of_the_reference() -> None:
    files = sorted((ROOT / "conformance/systems/kubernetes/refinement").rglob("*.py"))
    assert files
    assert not {str(file.relative_to(ROOT)): names for file in files if (names := list_deciding_imports(file.read_text()))}


@pytest.mark.parametrize(
    ("source", "names"),
    [
        ("from kubeproof.impl.apiserver.quantities import parse", ["kubeproof.impl.apiserver.quantities.parse"]),
        ("from kubeproof.impl.cloud.calls import CreateRoute, InstanceExists", ["kubeproof.impl.cloud.calls.InstanceExists"]),
        ("def f():\n    import kubeproof.impl.cloud.taints", ["kubeproof.impl.cloud.taints"]),
        ("from kubeproof import impl", ["kubeproof.impl"]),
        ("from kubeproof.impl.scheduler.cache import CacheState", []),
    ],
)
def test_deciding_imports_are_found(source: str, names: list[str]) -> None:
    assert list_deciding_imports(source) == names


# ---- the folders of conformance


def folder_of(module: str) -> str | None:
    """The folder of conformance that a module is in; each system is one, and each part of Kubernetes. None if it is elsewhere."""
    package, _, inside = module.partition("kubeproof.conformance.")
    parts = inside.split(".")
    if parts[0] == "commands" and parts[-1] == "cli":
        return "cli"  # The flags of a command stand in its folder, but belong to the command line.
    depth = 3 if parts[:2] == ["systems", "kubernetes"] else 2 if parts[0] == "systems" else 1
    return None if package or not inside else "/".join(parts[:depth])


def dependencies(sources: Iterable[tuple[str, str]]) -> dict[str, set[str]]:
    """The folders that each folder imports, of modules by name with their texts."""
    found: dict[str, set[str]] = {}
    for module, source in sources:
        folder = folder_of(module)
        for name in _imported_names(source):
            imported = folder_of(name)
            if folder is not None and imported not in (None, folder):
                found.setdefault(folder, set()).add(str(imported))
    return found


def _imported_names(source: str) -> Iterator[str]:
    """As `imported_modules`, with what is imported from packages whose folders count one by one."""
    yield from (f"kubeproof.{code}" for code in CODE.findall(source))  # rows of the catalogue
    for node in find_imports(source):
        if isinstance(node, ast.ImportFrom) and node.module in PACKAGES:
            yield from (f"{node.module}.{alias.name}" for alias in node.names)
        yield from (name for name in _list_imported(node) if name != "kubeproof.conformance.systems")


def wrong_ways(folders: Mapping[str, set[str]]) -> list[str]:
    """The arrows that break a rule, and a circle if there is one."""
    broken = []
    for folder, imported in folders.items():
        if folder in ENGINES:
            broken += [f"{folder} -> {each}" for each in sorted(imported - ENGINES)]
        elif folder.startswith("systems/"):
            broken += [f"{folder} -> {each}" for each in sorted(imported & ABOVE_SUBJECTS)]
        elif folder == "library" and "cli" in imported:
            broken.append("library -> cli")
    return broken + circles(folders)


def circles(arrows: Mapping[str, set[str]]) -> list[str]:
    """A circle, if there is one."""
    try:
        TopologicalSorter(arrows).prepare()
    except CycleError as error:
        return [f"a circle: {' -> '.join(reversed(error.args[1]))}"]
    return []


def read_architecture(heading):
    """Return the names in the first column of a section's table."""
    section = (ROOT / "ARCHITECTURE.md").read_text().partition(f"\n## {heading}\n")[2].partition("\n## ")[0]
    return re.findall(r"^\| `(\w+)` \|", section, re.MULTILINE)


@pytest.mark.parametrize(
    ("heading", "folder"), [("The harness", "conformance"), ("Kubernetes in the harness", "conformance/systems/kubernetes")]
)
def test_the_architecture_has_the_listing(heading, folder):
    assert sorted(read_architecture(heading)) == sorted(module.name for module in iter_modules([ROOT / folder]))


def test_each_path_in_the_architecture_exists():
    paths = re.findall(r"`((?:conformance|impl|models|tests|tools)/[\w/.]*)`", (ROOT / "ARCHITECTURE.md").read_text())
    assert paths
    assert [path for path in paths if not (ROOT / path).exists()] == ["conformance/commands/NAME/"]


def test_tools_import_no_benchmark():
    imported = {name for file in (ROOT / "tools").rglob("*.py") for name in imported_modules(file.read_text())}
    assert {"tools"} == {name.partition(".")[0] for name in imported} & {"tools", "benchmarks"}


def test_folders_depend_on_each_other_one_way() -> None:
    files = sorted((ROOT / "conformance").rglob("*.py"))
    modules = {".".join(("kubeproof", *file.relative_to(ROOT).with_suffix("").parts)): file.read_text() for file in files}
    folders = dependencies(modules.items())
    assert {"systems/raft", "systems/store", "catalogue", *ENGINES} <= folders.keys() | {"run"}
    assert not wrong_ways(folders)
    order = read_architecture("The harness")
    arrows = {(folder.split("/")[0], each.split("/")[0]) for folder, imported in folders.items() for each in imported}
    assert [(one, other) for one, other in arrows if order.index(one) > order.index(other)] == [], "see ARCHITECTURE.md"
    parts = [f"systems/kubernetes/{name}" for name in read_architecture("Kubernetes in the harness")]
    for position, folder in enumerate(parts):
        assert folders.get(folder, set()).isdisjoint(parts[:position]), f"{folder}: see ARCHITECTURE.md"
    for folder in SHARED_BY_KUBERNETES:
        assert {each for each in folders.get(folder, ()) if each.startswith("systems/")} <= SHARED_BY_KUBERNETES, folder


@pytest.mark.parametrize(
    ("module", "source", "broken"),
    [
        ("explore.worker", "from kubeproof.conformance.systems.raft.model import model", ["explore -> systems/raft"]),
        ("explore.worker", "from kubeproof.conformance.systems import raft", ["explore -> systems/raft"]),
        ("systems.raft.model.model", "import kubeproof.conformance.check", ["systems/raft -> check"]),
        ("systems.raft.model.model", "from kubeproof.conformance import cli", ["systems/raft -> cli"]),
        ("library.outcomes", "from kubeproof.conformance.cli.output import Report", ["library -> cli"]),
        ("nodes.cluster", "from kubeproof.conformance.check import check_file", ["a circle"]),
        ("nodes.cluster", "from kubeproof.conformance.systems.raft.model import model", []),
    ],
)
def test_wrong_ways_are_found(module: str, source: str, broken: list[str]) -> None:
    others = [("kubeproof.conformance.check.check", "from kubeproof.conformance.nodes import catalogue")]
    found = wrong_ways(dependencies([(f"kubeproof.conformance.{module}", source), *others]))
    assert [each.partition(":")[0] for each in found] == broken


def list_details_of_commands(source):
    return sorted({type_.__name__ for types in KINDS.values() for type_ in types} & {*re.findall(r"\w+", source)})


def test_shared_writers_know_no_details_of_a_single_command():
    files = [*ROOT.glob("conformance/cli/*.py"), *ROOT.glob("conformance/report/*.*")]
    assert not {file.name: names for file in files if (names := list_details_of_commands(file.read_text()))}
    assert list_details_of_commands("from details import CheckDetails, EvidenceDetails") == ["CheckDetails"]


# ---- the modules of a package

WITHOUT_CIRCLES = (
    "conformance/explore",
    "conformance/failover_search",
    "conformance/manifests",
    "conformance/operators",
    "conformance/outages",
    "conformance/run",
    "conformance/sweep_inputs",
    "conformance/systems",
    "impl/apiserver",
)


def imports_among(modules: Mapping[str, str]) -> dict[str, set[str]]:
    """The modules that each of these imports, of modules by name with their texts. Imports in functions and for types count."""
    found: dict[str, set[str]] = {module: set() for module in modules}
    for module, source in modules.items():
        for node in find_imports(source):
            if isinstance(node, ast.Import):
                found[module] |= {alias.name for alias in node.names}
            elif isinstance(node, ast.ImportFrom):
                assert not node.level, f"{module} has a relative import"
                inside = [f"{node.module}.{alias.name}" for alias in node.names]
                found[module] |= {name if name in modules else str(node.module) for name in inside}
    return {module: imported & modules.keys() for module, imported in found.items()}


@cache
def read_imports(package):
    files = {file.relative_to(ROOT).with_suffix(""): file.read_text() for file in sorted((ROOT / package).rglob("*.py"))}
    return imports_among({".".join(("kubeproof", *file.parts)).removesuffix(".__init__"): files[file] for file in files})


@pytest.mark.parametrize("package", WITHOUT_CIRCLES)
def test_modules_depend_on_each_other_one_way(package: str) -> None:
    imports = read_imports(package)
    assert any(imports.values())
    assert not circles(imports)


@pytest.mark.parametrize(
    ("source", "is_circle"),
    [
        ("from p.a import A", True),
        ("from p import a", True),
        ("from p import A", True),
        ("def f():\n    import p.a", True),
        ("if TYPE_CHECKING:\n    from p.a import A", True),
        ("from p import c", False),
    ],
)
def test_circles_of_modules_are_found(source: str, is_circle: bool) -> None:
    modules = {"p": "from p.a import A", "p.a": "from p.b import B", "p.b": source, "p.c": ""}
    assert bool(circles(imports_among(modules))) is is_circle


@pytest.mark.parametrize("package", ["conformance/run", "conformance/systems/kubernetes/inputs"])
def test_the_folders_of_a_package_depend_on_each_other_one_way(package):
    def name_folder(module):
        return module.removeprefix(f"kubeproof.{package}.".replace("/", ".")).partition(".")[0]

    folders = {}
    for module, imported in read_imports(package).items():
        folder = name_folder(module)
        folders.setdefault(folder, set()).update({*map(name_folder, imported)} - {folder})
    assert any(folders.values())
    assert not circles(folders)


def test_each_folder_of_logs_imports_only_from_those_before_it():
    package = "kubeproof.conformance.systems.kubernetes.logs."
    folders = ["facts", "readers", "history", "rules"]
    for count, folder in enumerate(folders, 1):
        files = (ROOT / "conformance/systems/kubernetes/logs" / folder).rglob("*.py")
        names = {f"{name}." for file in files for name in imported_modules(file.read_text())}
        imported = {name.removeprefix(package).partition(".")[0] for name in names if name.startswith(package)}
        assert imported
        assert imported <= set(folders[:count]), folder


# ---- the folders of outages

OUTAGES = "kubeproof.conformance.outages."
OUTAGES_MAY_IMPORT = {
    "inputs": [],
    # The other inputs count voters and spare nodes for the bounds. The simulation has to find that out by itself.
    "simulation": [
        f"inputs.{name}" for name in ("description", "faults", "manners", "periods", "plane", "records", "steps", "versions")
    ],
    "bounds": ["inputs"],
    "advice": ["inputs", "bounds"],
}


def list_forbidden_in_outages(folder, imports):
    """Return the modules that a folder imports, directly or not, although it must not."""
    reached = [module for module in imports if f"{module}.".startswith(f"{OUTAGES}{folder}.")]
    assert reached
    for module in reached:
        reached.extend(imports[module].difference(reached))
    allowed = tuple(f"{OUTAGES}{name}." for name in (folder, *OUTAGES_MAY_IMPORT[folder]))
    return [module.removeprefix(OUTAGES) for module in reached if not f"{module}.".startswith(allowed)]


@pytest.mark.parametrize("folder", OUTAGES_MAY_IMPORT)
def test_the_folders_of_outages_have_an_order_and_the_simulation_shares_only_records_with_the_bounds(folder):
    assert list_forbidden_in_outages(folder, read_imports("conformance/outages")) == []


def test_an_indirect_import_of_the_bounds_is_found():
    modules = {
        f"{OUTAGES}simulation.plane": f"from {OUTAGES}inputs import records",
        f"{OUTAGES}inputs.records": f"from {OUTAGES}bounds.routing import DIAL_S",
        f"{OUTAGES}bounds.routing": "",
    }
    assert list_forbidden_in_outages("simulation", imports_among(modules)) == ["bounds.routing"]
