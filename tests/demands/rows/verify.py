"""The options of `verify`, and the keys of kubeproof.toml."""

import subprocess

from tests.conformance.manifests import builders as b
from tests.demands.table import Case, Demand, NoDemand, SameAs
from tests.demands.workloads import BLOCKED, WEB, dump, make_web

CACHE = {"apiVersion": "example.com/v1", "kind": "Cache", "metadata": {"name": "cache"}, "spec": {"colour": "red"}}
OLD_BUDGET = b.budget("web", maxUnavailable=1) | {"apiVersion": "policy/v1beta1"}
FILES = {
    "deploy/web.yaml": WEB,
    "other/web.yaml": dump(make_web(3, "shop")),
    "blocked.yaml": BLOCKED,
    "cache.yaml": dump(make_web(), CACHE),
    "old.yaml": dump(make_web(), OLD_BUDGET),
    "watch.ndjson": "",
}
DRAINED = 'manifests = [{files = "deploy", events = ["install", "drain"]}]\n'
BOTH = 'manifests = [{files = "deploy", events = "install"}, {files = "other", events = "install"}]\n'
FAILING = 'manifests = [{files = "blocked.yaml", events = "drain", no_suggestions = true}]\n'
OLD = 'manifests = [{files = "old.yaml", events = "install"}]\n'
DESCRIBED = """manifests = [{files = "cache.yaml", events = "drain", no_suggestions = true}]
[[kinds]]
kind = "%s"
like = "PodDisruptionBudget"
spec = {maxUnavailable = "0", selector = "{'matchLabels': {'app': 'web'}}"}
"""


def verify(configuration, code, says="", arguments="", prepare=None):
    return Case(f"verify {arguments} --jobs 1", code, FILES | {"kubeproof.toml": configuration}, says, prepare)


def commit(folder, _servers):
    for command in ("init -q", "add .", "-c user.name=Me -c user.email=me@example.com commit -qm Deploy"):
        subprocess.run(["git", *command.split()], cwd=folder, check=True)


def verify_rule(keys, code, says="", expression="object.spec.replicas == 2", resources="deployments"):
    """Of the two applications, only `deploy` keeps the default expression."""
    return verify(f"{BOTH}[invariants.rule]\nresources = '{resources}'\nalways = '{expression}'\n{keys}", code, says)


def verify_drain(keys, code, says=""):
    return verify(f"{DRAINED}[invariants.rule]\nresources = 'deployments'\n{keys}", code, says)


def verify_acceptance(keys, code, says="", name="drain_ends"):
    return verify(f'{FAILING}[[accept]]\nproperty = "{name}"\nreason = "known"\n{keys}', code, says)


PASSING = verify(DRAINED, 0)
VIOLATED = verify_rule("", 1)
ACCEPTED = verify_acceptance("", 0)
ONLY_LOOSENS = "An entry that matches nothing accepts nothing, so it hides no violation. A complete run warns of it."
OF_DESCRIPTION = NoDemand("It is a part of a description, which is evaluated for each object of its `kind`.")
OF_SELECTOR = SameAs("kubeproof.toml invariants.objectSelector")
ENTRIES = {
    "check": "check files",
    "replay": "replay files",
    "explore": "explore scenarios",
    "explore.files": "scenario files",
    "models": "explore --model",
    "models.model": "explore --model",
    "models.refines": "explore --refines",
    "prove": "prove specs",
    "nodes": "explore --node",
    "nodes.command": "explore --node",
    "nodes.scenarios": "explore scenarios",
    "require": "* --require",
    "manifests": "manifests files",
    "operators": "operator plan",
    "custom_controllers": "check --custom-controller",
    "failover": "failover files",
    "failover_time": "failover --lease",
    "schedule": "schedule --pod",
    "compare": "compare scenarios",
    "interaction": "interaction files",
    "bugs": "bugs ids",
    "conform.controller-manager": "conform controller-manager plans",
    "conform.scheduler": "conform controller-manager plans",
    "conform.cluster": "conform cluster plans",
    "conform.apiserver": "conform apiserver command",
    "conform.store": "conform store --endpoint",
    "conform.elector": "conform elector command",
    "simulate": "simulate system",
}
"""The keys whose entries become the options of a command."""
ROWS = {
    "verify files": Demand(
        verify(DRAINED, 0, arguments="deploy"),
        verify(DRAINED, 1, arguments="blocked.yaml"),
        verify(DRAINED, 3, "deploi", arguments="deploy deploi"),
    ),
    "verify --base": Demand(
        verify(FAILING, 1, prepare=commit),
        verify(FAILING, 0, arguments="--base HEAD", prepare=commit),
        verify(DRAINED, 3, "mian", arguments="--base mian", prepare=commit),
        needs=("git",),
    ),
    "verify --release": Demand(
        verify(OLD, 1),
        verify(OLD, 0, arguments="--release 1.24"),
        verify('check = "watch.ndjson"', 3, "--release applies to no entry", arguments="--release 1.35"),
    ),
    "verify --shipped": Demand(
        Case("verify", 3),
        Case("verify --shipped --part scheduler --quick --time-limit 0 --jobs 1", 2),
        verify(DRAINED, 3, "--shipped", arguments="--shipped deploy"),
        is_slow=True,
    ),
    "verify --quick": Demand(
        Case("verify --shipped --part scheduler --time-limit 0 --jobs 1 -v", 2),
        Case("verify --shipped --part scheduler --time-limit 0 --jobs 1 -v --quick", 2, says="and its search for vacuous proofs"),
        verify(DRAINED, 3, "--quick", arguments="--quick"),
        is_slow=True,
    ),
    "verify --part": Demand(
        Case("verify --shipped --quick --time-limit 0 --jobs 1 --part scheduler", 2),
        Case("verify --shipped --quick --time-limit 0 --jobs 1 --part raft", 2, says="Raft and etcd"),
        verify(DRAINED, 3, "--part", arguments="--part scheduler"),
        is_slow=True,
    ),
    "verify --no-shipped": NoDemand("It only turns the lack of a configuration into an error."),
    **dict.fromkeys(["verify --summary", "verify --diff"], NoDemand("It says where a part of the result is saved.")),
    **dict.fromkeys(
        ["verify --keep-steps", "kubeproof.toml keep_steps"], NoDemand("It turns on a cache, which changes no result.")
    ),
    **dict.fromkeys(
        [f"kubeproof.toml {key}" for key in ("time_limit", "memory_limit", "jobs", "ray", "out")],
        NoDemand("It is the default of a common option that states no demand."),
    ),
    **{f"kubeproof.toml {key}": SameAs(name) for key, name in ENTRIES.items()},
    "kubeproof.toml conform": NoDemand("It is only the heading of the subcommands' keys, which have their own rows."),
    "kubeproof.toml release": Demand(
        verify(OLD, 1), verify(f'release = "1.24"\n{OLD}', 0), verify(f'release = "latest"\n{OLD}', 3, "release")
    ),
    "kubeproof.toml download_from": NoDemand("It only permits hosts. The result names each chart of a host that it lacks."),
    "kubeproof.toml manifests.command": Demand(
        PASSING,
        verify(DRAINED.replace('files = "deploy"', 'command = "cat blocked.yaml", no_suggestions = true'), 1),
        verify(DRAINED.replace('files = "deploy"', 'files = "deploy", command = "true"'), 3, "the command prints nothing"),
    ),
    "kubeproof.toml kinds": SameAs("kubeproof.toml manifests.kinds.kind"),
    "kubeproof.toml manifests.kinds": SameAs("kubeproof.toml manifests.kinds.kind"),
    "kubeproof.toml manifests.kinds.kind": Demand(
        verify(DESCRIBED.partition("[[kinds]]")[0], 0),
        verify(DESCRIBED % "Cache.example.com", 1),
        verify(DESCRIBED % "Cache.example.org", 2, "`kinds` describes Cache.example.org, but no object has that kind"),
    ),
    **{
        f"kubeproof.toml manifests.kinds.{key}": OF_DESCRIPTION
        for key in ("like", "spec", "name", "when", "unknown", "unknown.when", "unknown.events", "takes_over")
    },
    **dict.fromkeys(
        [
            f"kubeproof.toml {key}"
            for key in ("manifests.kinds.unknown.reason", "manifests.kinds.fixes", "accept.reason", "invariants.message")
        ],
        NoDemand("It is a text that the result prints."),
    ),
    "kubeproof.toml accept": Demand(verify(FAILING, 1), ACCEPTED, ONLY_LOOSENS),
    "kubeproof.toml accept.property": Demand(
        ACCEPTED, verify_acceptance("", 1, name="available"), verify_acceptance("", 3, "drain_end", name="drain_end")
    ),
    "kubeproof.toml accept.event": Demand(
        ACCEPTED, verify_acceptance('event = "upgrade"', 1), verify_acceptance('event = "drian"', 3, "drian")
    ),
    "kubeproof.toml accept.object": Demand(ACCEPTED, verify_acceptance('object = "deployment/api"', 1), ONLY_LOOSENS),
    "kubeproof.toml accept.namespace": Demand(ACCEPTED, verify_acceptance('namespace = "shop"', 1), ONLY_LOOSENS),
    "kubeproof.toml accept.causes": Demand(ACCEPTED, verify_acceptance('causes = ["webhook"]', 1), ONLY_LOOSENS),
    "kubeproof.toml accept.if_slow": Demand(ACCEPTED, verify_acceptance("if_slow = true", 1), ONLY_LOOSENS),
    "kubeproof.toml invariants": Demand(
        PASSING,
        verify(f"""{DRAINED}invariants.few = 'objects("pods").size() <= 1'""", 1),
        verify("""failover_time = [{lease = "30s"}]\ninvariants.few = 'objects("pods").size() <= 1'""", 2, "the invariant few"),
    ),
    "kubeproof.toml invariants.always": Demand(
        PASSING,
        verify_drain("always = 'readyPods.size() >= 2'", 1),
        verify_drain("always = 'object.spec.replica > 0'", 3, "replica"),
    ),
    "kubeproof.toml invariants.expression": SameAs("kubeproof.toml invariants.always"),
    "kubeproof.toml invariants.eventually": Demand(
        PASSING,
        verify_drain("eventually = 'readyPods.size() >= 3'", 1),
        verify_drain("""eventually = 'objects("rots").all(r, false)'""", 2, "the kind rots"),
    ),
    "kubeproof.toml invariants.resources": Demand(
        verify_rule("", 0, resources="statefulsets"), VIOLATED, verify_rule("", 2, "the kind rolouts", resources="rolouts")
    ),
    "kubeproof.toml invariants.applications": Demand(
        VIOLATED, verify_rule('applications = "deploy"', 0), verify_rule('applications = ["deploy", "others"]', 2, "'others'")
    ),
    "kubeproof.toml invariants.namespaces": Demand(
        VIOLATED, verify_rule('namespaces = "default"', 0), verify_rule('namespaces = ["default", "shops"]', 2, "namespace shops")
    ),
    "kubeproof.toml invariants.objectSelector": Demand(
        VIOLATED,
        verify_rule('objectSelector.matchLabels.tier = "default"', 0),
        verify_rule('objectSelector.matchExpressions = [{key = "teir", operator = "Exists"}]', 2, "`objectSelector`"),
    ),
    **{
        f"kubeproof.toml invariants.objectSelector.{key}": OF_SELECTOR
        for key in (
            "matchLabels",
            "matchExpressions",
            "matchExpressions.key",
            "matchExpressions.operator",
            "matchExpressions.values",
        )
    },
    "kubeproof.toml invariants.events": Demand(
        verify_drain("always = 'readyPods.size() >= 2'", 1),
        verify_drain("always = 'readyPods.size() >= 2'\nevents = 'install'", 0),
        verify_drain("always = 'readyPods.size() >= 1'\nevents = ['drain', 'zone_loss']", 2, "the event zone_loss"),
    ),
    "kubeproof.toml invariants.variables": NoDemand("It only abbreviates an expression, and an undefined name is invalid."),
}
