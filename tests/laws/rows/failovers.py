"""`failover`, and the searches and sweeps of `explore` that are about one."""

from kubeproof.conformance.sweep.branch import Branch
from tests.conformance.sweep_inputs import sweeping
from tests.demands.rows import failover as searches
from tests.demands.table import Case, SameAs
from tests.demands.workloads import dump
from tests.laws.table import HAZARD, Adding, Excusing, Way, extend, open_patch

STORIES = {
    "machine": "[{lose: cp-1}]",
    "server": "[{lose: kube-apiserver on cp-1}]",
    "quorum": "[{lose: cp-2}, {lose: cp-3}]",
    "slow": "[{lose: leader kube-scheduler}]",
    "worker": "[{restart: kubelet on worker-1}]",
    "follower": "[{lose: kube-apiserver on cp-3}]",
}
"""All clients depend on the API server of cp-1."""
PLANE = "zones: {a: {control-plane: 3, workers: 1}}\nendpoint: single\nfailures: []\n"
OUTAGES = ["machine", "server", "quorum"]
UNREAD = {"nginx": "stream {\n  upstream api { server 192.0.2.1:6443; }\n}\n"}


def tell_stories(names, _placement="file"):
    stories = "".join(f"  {name}: {STORIES[name]}\n" for name in names)
    limit = "require: {leader: 16s}\n" * ("slow" in names)
    return Case("failover plane.yaml --seeds 0 --jobs 1", files={"plane.yaml": f"{PLANE}{limit}stories:\n{stories}"})


def plant_unread(names):
    case = tell_stories([name for name in names if name in STORIES] or ["worker"])
    return extend(case, "nginx.conf", {"nginx.conf": UNREAD["nginx"]})


def list_under(key):
    return Way(lambda case, known: extend(case, files={"plane.yaml": f"{key}: [{known.name}]\n"}))


DEMANDS = {
    "two_leaders": "",
    "an invariant": f"--always {searches.NO_PODS}",
    "a goal": f"--eventually {searches.NO_PODS.replace('few', 'none')}",
}


def search(command):
    return lambda names: Case(" ".join([command, *(DEMANDS[name] for name in names)]), files=searches.WEB)


LOSSES = {"stranded_pod": {"lose": "worker-1"}, "the scheduler": {"lose": "kube-scheduler on cp-1"}}


def sweep_one_moment(_, servers):
    patch = open_patch(servers)
    survey = Branch.survey

    def survey_first(branch, limits):
        ending, found = survey(branch, limits)
        return ending, found[:1]

    patch.setattr(Branch, "survey", survey_first)
    patch.setattr(Branch, "_find_eviction_ms", lambda _: 0)
    patch.setattr("kubeproof.conformance.sweep.branch.QUIET_WITHIN_MS", 10_000)


def plant_losses(names):
    files = {
        "app.yaml": dump(sweeping.make_workload("StatefulSet", replicas=1)),
        "plane.yaml": dump(sweeping.SMALL | {"stories": {"story": [LOSSES[name] for name in names]}}),
    }
    return Case("explore sweep app.yaml plane.yaml --jobs 1", files=files, prepare=sweep_one_moment)


EXCUSES = {
    "description accept": Excusing(
        tell_stories, OUTAGES, [*OUTAGES, "slow"], list_under("accept"), ("outages/result.py: check*3",)
    ),
    "description ignore": Excusing(plant_unread, UNREAD, OUTAGES, list_under("ignore"), draws=2),
    "failover --forbid": Excusing(search(searches.SEARCH), ["two_leaders"], DEMANDS, HAZARD, draws=1),
    "explore --forbid: a failover": Excusing(
        search(f"{searches.EXPLORE} fault=pause"), ["two_leaders"], DEMANDS, HAZARD, draws=2
    ),
    "explore --forbid: a sweep": Excusing(
        plant_losses, ["stranded_pod"], LOSSES, HAZARD, ("sweep/hazards.py: make_hazard", "sweep/search.py: _strip"), draws=0
    ),
    "scenario forbid": SameAs("explore --forbid"),
}
ADDITIONS = {"failover": Adding(tell_stories, OUTAGES, ["slow"], ["worker", "follower"], ["file"])}
