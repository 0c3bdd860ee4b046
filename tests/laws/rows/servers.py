"""`conform store`, `apiserver`, `cluster` and `elector`, on the reference behind a proxy, or in virtual time."""

import gzip
import json
from contextlib import chdir
from functools import partial
from types import SimpleNamespace

from kubeproof.conformance.conform.apiserver import campaign, guarantees, hazards, load, reads
from kubeproof.conformance.conform.cluster.survey import Survey, load_probes
from kubeproof.conformance.conform.store import probe, progress
from kubeproof.conformance.record.etcd import endpoint
from kubeproof.conformance.record.etcd.client import DEADLINE_EXCEEDED, Failed
from tests.conformance.conform import store_faults, test_store
from tests.conformance.conform.apiserver import test_assessment
from tests.conformance.conform.apiserver.front import Bug, run_front
from tests.conformance.conform.cluster import served as clusters
from tests.conformance.conform.cluster.checker import test_races
from tests.conformance.conform.elector.simulated import run_planted
from tests.conformance.conform.elector.test_campaigns import MISTAKES as TRAITS
from tests.conformance.serve.server import served
from tests.demands.table import Case
from tests.laws.rows.histories import format_lines
from tests.laws.table import ACCEPTED, HAZARD, KNOWN_FLAW, Adding, Excusing, Way, extend, open_patch


class UpdateTimesOut(store_faults.Proxy):
    row = "update"

    def txn(self, request):
        if b"/update/" in request.compare[0].key:
            raise Failed(DEADLINE_EXCEEDED, "Deadline Exceeded")
        return super().txn(request)


PROXIES = {
    "count_only": test_store.CountOnlyIsZero,
    "counts": test_store.CountsOnlyPages,
    "update": UpdateTimesOut,
    "create": store_faults.CreationOverwrites,
    "progress_requested": store_faults.OldVersion,
}
"""A proxy that passes requests on comes before the others with the same method."""
PAGING = {"more": test_store.NeverMore, "revision": store_faults.PagesAtLatest}


def serve_store(_, servers):
    return servers.enter_context(test_store.serving())


def plant_store(url, names, only=PROXIES, proxies=PROXIES):
    proxy = type("Planted", (*(own for name, own in proxies.items() if name in names), store_faults.Proxy), {})

    def prepare(_, servers):
        patch = open_patch(servers)
        patch.setattr(endpoint, "connect", lambda *_: proxy(url.removeprefix("http://"), proxy.timeout_s))
        patch.setattr(probe, "REPETITION_PAUSE_S", 0)
        patch.setattr(progress, "WRITES", 5)

    return Case(f"conform store --endpoint {url} --duration 0 --only '^({'|'.join(only)})$'", prepare=prepare)


IGNORED = {"dry runs": "dryRun=All", "label selectors": "labelSelector=[^& ]*", "field selectors": "fieldSelector=[^& ]*"}
"""What a server omits from requests."""
WITHOUT_WATCHES = Bug(rejected="watch", status=405)
"""Most of a test's time goes into them."""


def serve_api(folder, servers):
    return servers.enter_context(served(folder, "--api-only"))


def front(server, bug, options):
    def prepare(folder, servers):
        patch = open_patch(servers)
        patch.setattr(campaign.Testbed, "remove_namespaces", lambda _: [])  # The server ends with the test.
        patch.setattr(load, "TICK_S", 0.1)
        patch.setattr(reads, "SCOPES", reads.SCOPES[:1])
        servers.enter_context(run_front(server, bug, folder / "front"))

    return Case(
        f"conform apiserver --kubeconfig front --context front --duration 0 --seed 1 --no-races {options}", prepare=prepare
    )


def plant_api(server, names):
    pattern = "|".join(IGNORED.get(name, "^$") for name in names)
    return front(server, WITHOUT_WATCHES._replace(pattern=pattern), "--resource configmaps")


def fail_request(record, verb):
    test_assessment.respond(record, test_assessment.Request(verb, test_assessment.ALL), 500, {}).require(verb)


FAILED_REQUESTS = {
    hazards.FAILS_WATCHES: partial(test_assessment.fail_watch, fits=True),
    "another error of a watch": partial(test_assessment.fail_watch, fits=False),
    "an error of a list": partial(fail_request, verb="list"),
    "an error of a creation": partial(fail_request, verb="create"),
}
ERRORS = [*FAILED_REQUESTS][1:]
KUBECONFIG = (
    "{clusters: [{name: test, cluster: {server: 'http://127.0.0.1:1'}}], contexts: [{name: test, context: {cluster: test}}]}"
)


def plant_recorded_api(names):
    """Return a test whose record is written without a server. Its etcd is so old that it lets a watch fail."""

    def run_campaign(plan, *_):
        record = test_assessment.record_patches(stale_at=30 if "a lost update" in names else None)
        record.cluster = SimpleNamespace(etcd=SimpleNamespace(version="3.5.12"))
        record.finished.update(plan.list_phases())
        for name in names:
            if name in FAILED_REQUESTS:
                FAILED_REQUESTS[name](record)
        return record

    def prepare(_, servers):
        patch = open_patch(servers)
        patch.setattr("kubeproof.conformance.conform.apiserver.result.run_campaign", run_campaign)
        # The record has nothing to compare for most others.
        patch.setattr(guarantees, "OF_API_SERVERS", [row for row in guarantees.OF_API_SERVERS if row.id == "cas_no_lost_update"])

    return Case("conform apiserver --kubeconfig config --context test --seed 1", files={"config": KUBECONFIG}, prepare=prepare)


def place_resources(server, names, _):
    bug = WITHOUT_WATCHES._replace(pattern=r"(/configmaps\S*)dryRun=All", replacement=r"\1")
    return front(server, bug, " ".join(f"--resource {name}" for name in names))


REPLACEMENTS = {"the image": (b"web:1", b"web:0"), "the policy": (b"IfNotPresent", b"Always")}
PLANS = {
    "scaling.yaml": clusters.SCALING,
    "other.yaml": clusters.SCALING.replace("web", "shop"),
}


def plant_cluster(names, plans=("scaling.yaml",)):
    def change_pods(request):
        if request.method == "POST" and request.path.endswith("/pods"):
            for name in names:
                request = request._replace(body=request.body.replace(*REPLACEMENTS[name]))
        return request

    def prepare(folder, servers):
        survey = Survey(frozenset(load_probes()), confines_pods=True)  # A real one costs more than a small plan.
        open_patch(servers).setattr("kubeproof.conformance.conform.cluster.campaign.survey_cluster", lambda *_: survey)
        servers.enter_context(chdir(folder))
        servers.enter_context(clusters.serving(change_pods))

    options = f"--kubeconfig config --no-shrink --patience {clusters.PATIENT_S}"
    return Case(f"conform cluster {options} {' '.join(plans)}", files=PLANS, prepare=prepare)


def place_plans(names, _):
    return plant_cluster(["the image"] * ("scaling.yaml" in names), names)


def run_elector(traits, tests):
    def check(_subject, plan, *_):
        return run_planted(" ".join(plan.command[1:]), plan.only.pattern, forbidden=plan.forbidden)

    def prepare(_, servers):
        open_patch(servers).setattr("kubeproof.conformance.conform.elector.result.check_elector", check)

    return Case(f"conform elector --only '^({'|'.join(tests)})$' -- ./driver {' '.join(traits)}", prepare=prepare)


ELECTORS = ["no-timeout", "ignores-successor", "stale-release", "remote-clock", "needs-fields"]


def plant_elector(names):
    return run_elector([name for name in names if name in TRAITS], [TRAITS[name][0] for name in ELECTORS])


def place_tests(names, _):
    return run_elector([name for name in names if name in TRAITS], [TRAITS.get(name, [name])[0] for name in names])


def plant_recorded_cluster(names):
    header, *events = map(json.loads, gzip.decompress(test_races.RUN.read_bytes()).splitlines())
    if "a second slice" in names:
        at = next(at for at, event in enumerate(events) if _is_released_slice(event["args"].get("object", {})))
        lines = [(event["action"], event["args"]) for event in events]
        test_races.leave_a_second_slice(lines, at)
        events.insert(at - 1, events[at + 1] | {"args": lines[at - 1][1]})
    return Case("check run", files={"run": format_lines(header, *events)})


def _is_released_slice(value):
    return "addressType" in value and "ownerReferences" not in value["metadata"]


OLDER_RELEASE = Way(lambda case, _: extend(case, "--release 1.31"))
EXCUSES = {
    "conform store --accepted": Excusing(
        plant_store,
        ["counts"],
        PROXIES,
        ACCEPTED,
        ("conform/store/campaign.py: _add_check _add", "conform/store/result.py: _combine"),
        draws=2,
        serve=serve_store,
    ),
    "conform store --accepted: pages": Excusing(
        partial(plant_store, only=["pages"], proxies=PAGING), ["more"], PAGING, ACCEPTED, draws=1, serve=serve_store
    ),
    "conform store: an older release": Excusing(
        plant_store,
        ["progress_requested"],
        PROXIES,
        OLDER_RELEASE,
        ("conform/store/progress.py: EXCUSES",),
        draws=2,
        serve=serve_store,
    ),
    "conform apiserver --accepted": Excusing(
        plant_recorded_api, ERRORS, [*ERRORS, "a lost update"], ACCEPTED, ("conform/apiserver/guarantees.py: make_account",)
    ),
    "conform apiserver --accepted: a server": Excusing(plant_api, ["dry runs"], IGNORED, ACCEPTED, draws=0, serve=serve_api),
    "conform apiserver --forbid": Excusing(
        plant_recorded_api,
        [hazards.FAILS_WATCHES],
        [*ERRORS, "a lost update"],
        HAZARD,
        ("conform/apiserver/hazards.py: OF_ETCD*2 excuse_old_etcd",),
    ),
    "conform cluster --accepted": Excusing(
        plant_cluster,
        REPLACEMENTS,
        REPLACEMENTS,
        ACCEPTED,
        (
            "conform/cluster/campaign.py: _keep",
            "conform/cluster/result.py: check_cluster*2",
            "conform/cluster/subjects.py: account_for_plans*2 account_for_components",
        ),
        draws=1,
    ),
    "check: known flaws in a Run of conform cluster": Excusing(
        plant_recorded_cluster,
        ["owners_wait_for_dependents"],
        ["a second slice"],
        KNOWN_FLAW,
        ("conform/cluster/checker/checking.py: check_trace",),
        draws=1,
    ),
    "conform elector --accepted": Excusing(
        plant_elector, ELECTORS, ELECTORS, ACCEPTED, ("conform/elector/result.py: _omit_accepted _account_for_tests",), draws=1
    ),
    "conform elector --accepted: one test": Excusing(
        lambda names: run_elector(names, ["partition-silent"]),
        ["short-duration"],
        ["short-duration", "no-timeout"],
        ACCEPTED,
        draws=1,
    ),
    "conform elector --forbid": Excusing(plant_elector, ["deleted_lock", "paused_leader"], ELECTORS, HAZARD, draws=1),
}
ADDITIONS = {
    "conform store": Adding(
        lambda url, names, _: plant_store(url, names, names),
        ["counts", "create"],
        ["update"],
        ["keys_only", "delete"],
        serve=serve_store,
    ),
    "conform apiserver": Adding(place_resources, ["configmaps"], [], ["secrets"], draws=1, serve=serve_api),
    "conform cluster": Adding(place_plans, ["scaling.yaml"], [], ["other.yaml"], draws=1),
    "conform elector": Adding(place_tests, ELECTORS, [], ["create", "renew"]),
}
