"""The options of `manifests`, except those for charts."""

from tests.conformance.manifests import builders as b
from tests.demands.table import Case, Demand, NoDemand, SameAs
from tests.demands.workloads import BLOCKED, SERVICE, WEB, dump, make_web

NAMELESS = make_web()
del NAMELESS["metadata"]["namespace"]
SETTINGS = {
    "apiVersion": "v1",
    "kind": "ConfigMap",
    "metadata": {"name": "settings", "annotations": {"helm.sh/hook": "post-install"}},
}
CONFIGURED = {"name": "main", "image": "web:1", "envFrom": [{"configMapRef": {"name": "settings"}}]}
LARGE = {"name": "main", "image": "web:1", "resources": {"requests": {"cpu": "2"}}}
FILES = {
    "web.yaml": WEB,
    "blocked.yaml": BLOCKED,
    "budget.yaml": dump(b.budget("web", maxUnavailable=0)),
    "empty.yaml": "",
    "reselected.yaml": WEB.replace("app: web", "app: shop"),
    "apart.yaml": dump(make_web(pod=b.apart("web"))),
    "served.yaml": dump(make_web(), SERVICE),
    "single.yaml": dump(make_web(1), SERVICE),
    "stateful.yaml": dump(make_web(kind="StatefulSet"), b.budget("web", maxUnavailable=0)),
    "large.yaml": dump(make_web(pod={"containers": [LARGE]})),
    "nodes.yaml": dump(*b.nodes(2)),
    "nameless.yaml": dump(NAMELESS, b.budget("web", maxUnavailable=0)),
    "hook.yaml": dump(make_web(pod={"containers": [CONFIGURED]}), SETTINGS),
    "apps/web.yaml": WEB,
    "apps/old/budget.yaml": dump(b.budget("web", maxUnavailable=0)),
}
BOTH = "It is about each workload, and manifests without one are invalid."


def check(arguments, code, says=""):
    return Case(f"manifests {arguments} --jobs 1 --no-suggestions", code, FILES, says)


DRAIN = check("web.yaml --event drain", 0)
ROWS = {
    "manifests files": Demand(
        DRAIN, check("web.yaml budget.yaml --event drain", 1), check("web.yaml empty.yaml --event drain", 3, "empty.yaml")
    ),
    "manifests --event": Demand(
        check("blocked.yaml --event install", 0),
        check("blocked.yaml --event install --event drain", 1),
        check("web.yaml --event install --event scale", 2, "scale: it needs a workload with a HorizontalPodAutoscaler"),
    ),
    "manifests --from": Demand(
        check("reselected.yaml --event rollout", 0),
        check("reselected.yaml --event rollout --from web.yaml", 3, "immutable"),
        check("web.yaml --from empty.yaml", 3, "empty.yaml"),
    ),
    "manifests --exclude": Demand(
        check("apps --event drain", 1),
        check("apps --event drain --exclude apps/old", 0),
        check("apps --event install --exclude old", 2, "the excluded old matches no path"),
    ),
    "manifests --only-new": Demand(
        check("blocked.yaml --from blocked.yaml --event drain", 1),
        check("blocked.yaml --from blocked.yaml --event drain --only-new", 0),
        check("web.yaml --only-new", 3, "--only-new"),
    ),
    "manifests --nodes": Demand(
        check("apart.yaml --event install", 0),
        check("apart.yaml --event install --nodes 1", 1),
        check("web.yaml nodes.yaml --nodes 3", 3, "--nodes"),
    ),
    "manifests --zones": Demand(
        check("web.yaml --event zone_loss", 0),
        check("web.yaml --event zone_loss --zones 1", 2),
        check("web.yaml nodes.yaml --zones 2", 3, "--zones"),
    ),
    "manifests --node-size": Demand(
        check("large.yaml --event install", 0),
        check("large.yaml --event install --node-size cpu=1", 1),
        check("large.yaml --node-size cpus=1", 3, "cpus"),
    ),
    "manifests --namespace": Demand(
        check("""nameless.yaml --event install --always 'shop=objects("deploy").all(d, d.metadata.namespace == "shop")'""", 1),
        check(
            """nameless.yaml --event install --always 'shop=objects("deploy").all(d, d.metadata.namespace == "shop")' -n shop""",
            0,
        ),
        check("web.yaml --event install --namespace shop", 2, "no object is in the namespace shop"),
    ),
    "manifests --wait": Demand(
        check("hook.yaml --event install", 0),
        check("hook.yaml --event install --wait", 1),
        "It says how all workloads are deployed, which is also true of a release without hooks.",
    ),
    "manifests --always": Demand(
        DRAIN,
        check("""web.yaml --event drain --always 'few=objects("pods").size() <= 1'""", 1),
        check(
            """web.yaml --event drain --always 'ready=objects("sts").all(s, s.status.readyReplicas > 5)'""", 2, "invariant ready"
        ),
    ),
    "manifests --eventually": Demand(
        DRAIN,
        check("""web.yaml --event drain --eventually 'few=objects("pods").size() <= 1'""", 1),
        check("""web.yaml --event drain --eventually 'r=objects("pods").size() > objects("rots").size()'""", 2, "the kind rots"),
    ),
    "manifests --single-replicas": Demand(
        check("single.yaml --event drain", 0), check("single.yaml --event drain --single-replicas", 1), BOTH
    ),
    "manifests --strict": Demand(
        check("stateful.yaml --event node_loss", 0), check("stateful.yaml --event node_loss --strict", 1), BOTH
    ),
    "manifests --scores": Demand(
        check("served.yaml --event node_loss", 0), check("served.yaml --event node_loss --scores any", 1), BOTH
    ),
    "manifests --forbid": Demand(
        check("served.yaml --event install", 0),
        check("served.yaml --event install --forbid no_pre_stop", 1),
        check("served.yaml --event install --forbid external", 2, "external is forbidden, but only a change can have it"),
    ),
    "manifests --release": SameAs("kubeproof.toml release"),
    "manifests --ignore-unknown-fields": NoDemand("It only permits fields, and the result names each that it omits."),
    "manifests --seed": NoDemand("It only varies the random walks after a search that is unknown without them."),
    "manifests --no-suggestions": NoDemand("It omits advice, and changes no verdict."),
}
