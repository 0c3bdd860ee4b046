"""The words of the field that the searches of `kubeproof help` treat alike, and those that they ignore."""

import re
from functools import cache

SYNONYMS = (
    ("crd", "customresourcedefinition"),
    ("ds", "daemonset"),
    ("ha", "highavailability", "failover"),
    ("hpa", "horizontalpodautoscaler", "autoscaler", "autoscaling"),
    ("k8s", "kubernetes"),
    ("kcm", "controllermanager"),
    ("lb", "loadbalancer"),
    ("netpol", "networkpolicy"),
    ("ns", "namespace"),
    ("oom", "outofmemory", "memorylimit"),
    ("pdb", "poddisruptionbudget", "disruptionbudget"),
    ("pr", "pullrequest", "mergerequest"),
    ("pv", "persistentvolume"),
    ("pvc", "persistentvolumeclaim"),
    ("quota", "resourcequota"),
    ("rs", "replicaset"),
    ("sa", "serviceaccount"),
    ("ssa", "serversideapply"),
    ("sts", "statefulset"),
    ("svc", "service"),
    ("vpa", "verticalpodautoscaler"),
    ("color", "colour"),
    ("config", "configuration"),
    ("downtime", "outage"),
    ("splitbrain", "twoleader"),
    ("falsepositive", "falsealarm"),
)
"""The short names of kubectl, and other words that users exchange freely."""
OUR_WORDS = {
    "accept": ("allowlist", "baseline", "ignore", "mute", "silence", "skip", "suppress", "waive", "whitelist"),
    "affinity": ("nodeselector", "podaffinity", "podantiaffinity"),
    "aks": ("azure",),
    "eks": ("amazon", "aws"),
    "gke": ("gcp", "google"),
    "admissionpolicy": ("gatekeeper", "kyverno", "opa"),
    "counterexample": ("repro", "reproduce"),
    "drain": ("cordon", "evict", "eviction"),
    "fault": ("chaos", "nemesis"),
    "fix": ("autofix", "remediation"),
    "flux": ("fluxcd", "gitops"),
    "install": ("installer", "setup"),
    "invariant": ("assertion", "customrule", "rego"),
    "journalctl": ("journal", "journald", "systemd"),
    "operator": ("kubebuilder", "reconcile", "reconciler", "reconciliation"),
    "rollout": ("rollingupdate",),
    "slow": ("performance", "speed"),
    "taint": ("toleration",),
    "timelimit": ("timeout",),
    "troubleshooting": ("debug", "faq"),
    "undo": ("revert", "rollback"),
    "zone": ("availabilityzone", "az", "multiaz"),
}
"""A word of the manual, and those for which a search also finds it. Users bring these from other tools."""
RELATED = {
    "controlplane": "master masternode",
    "worker": "minion kubelet",
    "machine": "host vm server box instance",
    "node": "host vm machine",
    "crash": "die dies died dead kill killed panic segfault restart reboot sigkill",
    "failure": "die dies died dead fail outage disaster incident break",
    "lose": "die dies died dead lost loss gone disappear vanish",
    "outage": "down unavailable unavailability offline interruption blackout rto",
    "available": "downtime uptime zerodowntime",
    "pause": "freeze frozen hang stall suspend gc",
    "partition": "netsplit split isolate disconnect unreachable",
    "quorum": "majority",
    "zone": "datacenter datacentre dc site region rack",
    "maintenance": "patch reboot decommission servicing",
    "upgrade": "bump migrate migration",
    "replace": "reschedule swap recreate",
    "restore": "backup disasterrecovery",
    "timer": "duration deadline timeout tune tuning",
    "balancer": "elb nlb haproxy vip",
    "log": "logfile journal",
    "incident": "postmortem rootcause investigate diagnose forensics yesterday night",
    "happened": "postmortem rootcause yesterday night",
    "collect": "gather fetch export download obtain",
    "delete": "remove removed vanish disappear cleanup",
    "pending": "unschedulable unscheduled",
    "stuck": "hang hung deadlock blocked",
    "manifest": "yaml app application",
    "workload": "app application microservice",
    "chart": "helm subchart",
    "kustomization": "kustomize overlay",
    "rollout": "deploy release redeploy",
    "ci": "pipeline cicd circleci buildkite tekton travis build",
    "repository": "repo monorepo git",
    "pullrequest": "diff commit branch review",
    "invariant": "rule policy enforce forbid ban disallow lint assert constraint",
    "accept": "known exception exempt falsepositive falsealarm disable",
    "violation": "finding error complaint",
    "result": "output verdict",
    "report": "artifact html",
    "confidential": "secret password token credential sensitive leak redact private",
    "release": "version",
    "operator": "controller controllerruntime operatorsdk kopf",
    "elector": "leaderelection leaderelector",
    "standby": "replica follower passive",
    "stale": "outdated old lag behind",
    "cache": "informer lister",
    "twice": "duplicate double idempotent idempotency",
    "race": "interleaving ordering concurrency concurrent",
    "goal": "converge convergence eventually liveness terminate settle",
    "liveness": "eventually progress fairness termination temporal starvation",
    "reference": "fake mock emulator simulator stub kwok minikube",
    "container": "docker",
    "raft": "consensus",
    "library": "implementation crate lib",
    "adapter": "harness binding shim plug hook integrate connect",
    "membership": "reconfiguration confchange jointconsensus learner",
    "random": "fuzz fuzzing fuzzer soak stress randomized",
    "long": "hours overnight soak",
    "history": "jepsen knossos porcupine elle",
    "linearizability": "linearizable consistency consistent",
    "store": "database db kv keyvalue datastore backend kine",
    "replacement": "dropin alternative compatible compatibility substitute reimplementation",
    "conform": "conformance compatible compliant behave",
    "trace": "instrument instrumentation emit",
    "specification": "spec formal",
    "model": "protocol algorithm statemachine",
    "modelcheck": "tlc stateright spin exhaustive",
    "tla": "tlc pluscal apalache",
    "prove": "proof proven verify verified theorem formally z3 smt",
    "helper": "inductive induction strengthen lemma",
    "bound": "statespace explosion explode",
    "slow": "forever faster fast quicker",
    "large": "big huge",
    "step": "interactive debugger manually",
    "browser": "ui gui visualize visualise visual",
    "moment": "point instant",
    "custom": "own homegrown inhouse",
    "python": "programmatically script",
    "install": "pip pipx uv",
    "limit": "limitation caveat unsupported",
    "network": "offline airgapped internet",
    "write": "wrote written author define",
    "several": "multiple multi",
    "json": "machinereadable parse parseable",
    "prevote": "disruptive",
    "hypothesis": "assumption assume",
    "fix": "repair correct automatically",
    "leak": "orphan leftover",
    "outside": "external thirdparty",
    "rbac": "permission role clusterrole",
    "cluster": "production prod staging",
    "choose": "select pick specify",
}
"""A word of the manual, and those in a question that may mean it. Neighbouring words are written as one."""
FILLERS = frozenset(
    "a about actually also always an and any are as at be been being by can could did do does during each ensure"  # noqa: SIM905
    " ensured ensures even ever for from get gets go goes got has have how i if in into is it its may must my"
    " never no not of on only or our promised really s set should so such sure t than that the their them then"
    " there they this to true under unless was we what when whether which while whose will with would you your".split()
)
"""Every search ignores these."""
VAGUE_WORDS = frozenset(
    "able after again all already am anybody anyone anything anyway around because best better but couldn"  # noqa: SIM905
    " currently d didn doesn doing don easily else enough exactly find give going good here isn just keep keeps"
    " know kubeproof let like ll look m make makes many maybe me mine more much need now ok okay out please"
    " possible put quite rather re say says see seem seems some somehow someone something sometimes still suddenly"
    " tell these thing things think those too tool tried try trying up us use using ve very want way went were"
    " where won wouldn yet".split()
)
"""In a question about the manual, these say nothing either. In a name or in a promise, they can."""
GENERAL_TOPICS = frozenset(("guarantee", "guarantees", "k8s", "kubernetes", "promise", "promises", "spec"))
"""These tell the pages of the manual apart, but every promise and every scenario is about them."""
ENDING = "(?:e|e?s|ed|ing|y|ies|ations?|ility|le)"
SUFFIX = re.compile(rf"(?<=...)(?:ion|ment|{ENDING})$")


@cache
def drop_ending(word: str) -> str:
    """Return the stem of a word in lower case. This also undoes the doubling of a consonant, as in `lagging`."""
    return re.sub(r"(.)\1$", r"\1", SUFFIX.sub("", word.removesuffix("s")))
