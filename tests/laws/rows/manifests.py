"""`manifests`, `verify` and `schedule`."""

from tests.conformance.manifests import builders as b
from tests.conformance.manifests import mechanisms
from tests.demands.rows import schedule
from tests.demands.rows.verify import commit
from tests.demands.table import Case
from tests.demands.workloads import dump
from tests.laws.table import HAZARD, Adding, Excusing, Way, extend, place_files

WORKLOADS = {
    "web": [b.workload("web", 2), b.budget("web", maxUnavailable=0)],
    "cart": [b.workload("cart", 2), b.budget("cart", maxUnavailable=0)],
    "gated": [b.workload("gated", 2, pod={"schedulingGates": [{"name": "example.com/quota"}]})],
    "no_pre_stop": [b.workload("served", 2), mechanisms.service("served")],
    "plain": [b.workload("plain", 2)],
    "budgeted": [b.workload("budgeted", 2), b.budget("budgeted", maxUnavailable=1)],
}
FILES = {f"{name}.yaml": dump(*objects) for name, objects in WORKLOADS.items()}
BLOCKED = ["web", "cart"]
MISTAKES = [*BLOCKED, "gated"]
MANIFESTS = "manifests --event drain --jobs 1 --no-suggestions"
ENTRY = '[[manifests]]\nfiles = "%s"\nevents = "drain"\nno_suggestions = true\n'


def join(names):
    return "---\n".join(FILES[f"{name}.yaml"] for name in names)


def plant_manifests(names):
    return Case(f"{MANIFESTS} app.yaml", files={"app.yaml": join(names)})


def plant_project(names):
    return Case("verify --jobs 1", files={"app.yaml": join(names), "kubeproof.toml": ENTRY % "app.yaml"})


def accept_workload(case, known):
    entry = f'[[accept]]\nproperty = "drain_ends"\nobject = "deployment/{known.name}"\nreason = "known"\n'
    return extend(case, files={"kubeproof.toml": entry})


def inherit_from_file(case, known):
    return extend(case, "--from old.yaml --only-new", {"old.yaml": join([known.name])})


def inherit_from_commit(case, known):
    def prepare(folder, servers):
        (folder / "app.yaml").write_text(join([known.name]))
        commit(folder, servers)
        (folder / "app.yaml").write_text(case.files["app.yaml"])

    return extend(case, "--base HEAD")._replace(prepare=prepare)


def place_project(names, placement):
    case = place_files("", FILES, "---\n")(names, placement)
    entries = "".join(ENTRY % path for path in case.command.split())
    return Case("verify --jobs 1", files={**case.files, "kubeproof.toml": entries})


PODS = {name: schedule.make_deployment(name, cpu=cpu) for name, cpu in (("huge", "8"), ("small", "1"), ("little", "500m"))}


def place_pods(names, _):
    files = {"pods.yaml": "\n---\n".join(PODS[name] for name in names), "nodes.json": schedule.FILES["large.json"]}
    return Case("schedule --cluster nodes.json --pod pods.yaml", files=files)


POOLS = ["web.yaml"], ["gated.yaml"], ["plain.yaml", "budgeted.yaml"], ["file", "folder", "arguments"]
EXCUSES = {
    "kubeproof.toml accept": Excusing(
        plant_project,
        BLOCKED,
        MISTAKES,
        Way(accept_workload),
        ("manifests/explanations/accounts.py: _excuse*2 _account_for_facts*2",),
        draws=3,
    ),
    "verify --base": Excusing(plant_project, BLOCKED, MISTAKES, Way(inherit_from_commit), draws=2),
    "manifests --only-new": Excusing(plant_manifests, BLOCKED, MISTAKES, Way(inherit_from_file), draws=2),
    "manifests --forbid": Excusing(plant_manifests, ["no_pre_stop"], MISTAKES, HAZARD, draws=2),
}
ADDITIONS = {
    "manifests": Adding(place_files(MANIFESTS, FILES, "---\n"), *POOLS, draws=3),
    "verify": Adding(place_project, *POOLS, draws=2),
    "schedule": Adding(place_pods, ["huge"], [], ["small", "little"], ["file"]),
}
