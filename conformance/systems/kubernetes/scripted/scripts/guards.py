"""Scripts of requests that the API server must reject: misused secrets and tokens, immutable pod fields, and scoped quotas.

Each `forbidden` request breaks one condition, so that a missing check lets it through, which violates the rule
`forbidden_requests_fail`. Each function in SCRIPTS builds one test case (../script.py). restrictions.py has more of this kind.
"""

from base64 import b64encode
from typing import Any

from kubeproof.conformance.systems.kubernetes.objects.fields import REQUIRED, Object
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.rules import api
from kubeproof.conformance.systems.kubernetes.rules.autoscalers import WEB
from kubeproof.conformance.systems.kubernetes.scripted.objects import (
    ACCOUNT,
    CLUSTER_ROLES,
    HOLD,
    claim,
    container,
    namespace,
    node,
    pod,
)
from kubeproof.conformance.systems.kubernetes.scripted.script import (
    Action,
    Decide,
    Script,
    Send,
    Wait,
    as_user,
    create,
    delete,
    forbidden,
    patch,
    send,
    together,
    with_headers,
)
from kubeproof.conformance.systems.kubernetes.scripted.scripts.restrictions import BINDINGS, RBAC, RUNTIME_CLASSES
from kubeproof.conformance.systems.kubernetes.scripted.scripts.scheduler import PREFERRED
from kubeproof.impl.apiserver.access import Access
from kubeproof.impl.client.requests import CONFIG_MAPS, NODES, PODS, RESOURCE_QUOTAS, SECRETS, SERVICE_ACCOUNTS, Resource

RULES = (api.forbidden_requests_fail,)


def pod_guards() -> Script:
    """Pods use secrets that their account does not list, are mirrors that need the API server, or contradict their runtime."""
    secret = {"name": "other"}
    reading = [
        container() | {"env": [{"name": "A", "valueFrom": {"secretKeyRef": secret | {"key": "a"}}}]},
        container() | {"envFrom": [{"secretRef": secret}]},
    ]
    with_secrets: list[Object] = [
        *({"containers": [reader]} for reader in reading),
        *({"initContainers": [reader | {"name": "init"}]} for reader in reading),
        *({"volumes": [{"name": "v", "secret": {"secretName": "other"}}]}, {"imagePullSecrets": [secret]}),
    ]
    sources = {"secret": secret}, {"serviceAccountToken": {"path": "token"}}
    dependent = [*with_secrets, {"serviceAccountName": "default"}]
    dependent += [{"volumes": [{"name": "v", "projected": {"sources": [source]}}]} for source in sources]
    overhead = {"cpu": "1"}
    mirror = {"annotations": {"kubernetes.io/config.mirror": "yes"}}
    enforcing = {"annotations": {"kubernetes.io/enforce-mountable-secrets": "true"}}
    setup = [
        *(ACCOUNT, create(SERVICE_ACCOUNTS, "strict", metadata=enforcing, secrets=[{"name": "own"}])),
        create(RUNTIME_CLASSES, "heavy", handler="heavy", overhead={"podFixed": overhead}, scheduling={"nodeSelector": WEB}),
        *(pod("strict", serviceAccountName="strict"), pod("mirror", None, mirror, nodeName="a")),
    ]
    debugging = {"spec": {"ephemeralContainers": [{"name": "debug", "image": "app", "envFrom": [{"secretRef": secret}]}]}}
    refused = [
        *(pod("new", serviceAccountName="strict", **spec) for spec in with_secrets),
        *(pod("new", None, mirror, nodeName="a", **spec) for spec in dependent),
        send("PATCH", PODS, "strict", debugging, "/ephemeralcontainers", "application/merge-patch+json"),
        *(pod("new", runtimeClassName="absent"), pod("new", overhead=overhead)),
        pod("new", runtimeClassName="heavy", overhead={"cpu": "1m"}),
        pod("new", runtimeClassName="heavy", nodeSelector={"app": "db"}),
        patch(PODS, "mirror", metadata={"annotations": None}),
    ]
    return Script(RULES, setup, [forbidden(*refused)])


def fixed_pods() -> Script:
    """Updates of pods loosen their gates, selectors, tolerations and deadlines, and bring terminated containers back."""

    def require_labels(*terms: list[str]) -> Object:
        listed = [{"matchExpressions": [{"key": key, "operator": "Exists"} for key in keys]} for keys in terms]
        return {"affinity": {"nodeAffinity": {REQUIRED: {"nodeSelectorTerms": listed}}}}

    def report_state(name: str, **container_state: Any) -> Send:
        status = {"name": "app", "image": "app", "imageID": "", "ready": False, "restartCount": 0, "state": container_state}
        return patch(PODS, name, status={"containerStatuses": [status]})

    gates = [{"name": "first"}]
    given: Object = {
        "nodeSelector": WEB,
        "activeDeadlineSeconds": 60,
        "tolerations": [{"key": "x", "operator": "Exists"}],
    } | require_labels(["a", "b"])
    loosened: list[Object] = [
        *({"nodeSelector": changed} for changed in (None, {"app": "db"})),
        *(require_labels(["a"]), require_labels(["a", "c"]), require_labels(["a", "b"], ["c"]), {"affinity": None}),
        *({"activeDeadlineSeconds": deadline} for deadline in (None, 61)),
        *({"schedulingGates": [*gates, {"name": "second"}]}, {"tolerations": None}, {"nodeName": "a"}),
        *({"serviceAccountName": "other"}, {"restartPolicy": "Never"}, {"schedulerName": "other"}),
    ]
    setup = [
        *(ACCOUNT, pod("gated", schedulingGates=gates, **given), pod("open", **given)),
        *(pod("once", restartPolicy="Never"), report_state("once", terminated={"exitCode": 1})),
        *(pod("until", restartPolicy="OnFailure"), report_state("until", terminated={"exitCode": 0})),
    ]
    refused = [
        *(patch(PODS, "gated", spec=spec) for spec in loosened),
        *(patch(PODS, "open", spec=spec) for spec in ({"schedulingGates": gates}, {"nodeSelector": {"disk": "fast"}})),
        *(
            report_state("once", running={}),
            report_state("until", running={}),
            patch(PODS, "open", status={"qosClass": "Guaranteed"}),
        ),
    ]
    return Script(RULES, setup, [forbidden(*refused)])


def scoped_quotas() -> Script:
    """For each scope and operator, a quota allows no object, and objects come that are in its scope in one way each."""
    own = {"topologyKey": "zone", "labelSelector": {}}
    across = [
        {"affinity": {kind: terms}}
        for kind in ("podAffinity", "podAntiAffinity")
        for term in (own | {"namespaces": ["other"]}, own | {"namespaceSelector": {}})
        for terms in ({REQUIRED: [own, term]}, {PREFERRED: [{"weight": 1, "podAffinityTerm": term}]})
    ]
    critical = {"priorityClassName": "system-node-critical"}
    # Each row has a scope, its operator and values, and the specs of objects that are in it.
    scopes: list[tuple[str, str, list[str], list[Object]]] = [
        ("CrossNamespacePodAffinity", "Exists", [], across),
        ("BestEffort", "Exists", [], [{}]),
        ("NotTerminating", "Exists", [], [{}]),
        (
            "NotBestEffort",
            "Exists",
            [],
            [{"containers": [container(cpu="1")]}, {"initContainers": [container(name="init", cpu="1")]}],
        ),
        ("PriorityClass", "Exists", [], [critical]),
        ("PriorityClass", "DoesNotExist", [], [{}]),
        ("PriorityClass", "NotIn", ["low"], [{}, critical]),
        ("VolumeAttributesClass", "In", ["fast"], [{"volumeAttributesClassName": "fast"}]),
    ]
    setup = list[Send]()
    refused = list[Send]()
    for number, (scope, operator, values, specs) in enumerate(scopes):
        is_of_claims = scope == "VolumeAttributesClass"
        name = f"space-{number}/it"
        hard = {"persistentvolumeclaims" if is_of_claims else "pods": "0"}
        selector = {"matchExpressions": [{"scopeName": scope, "operator": operator, "values": values}]}
        quota = create(RESOURCE_QUOTAS, name, spec={"hard": hard, "scopeSelector": selector})
        setup.append(
            together(namespace(f"space-{number}"), quota, patch(RESOURCE_QUOTAS, name, status={"hard": hard, "used": hard}))
        )
        refused += [claim(name, **spec) if is_of_claims else pod(name, **spec) for spec in specs]
    return Script(RULES, setup, [forbidden(*refused)])


def _find_last_token(history: History) -> str:
    """Return the token that was issued last."""
    return next(str(body["status"]["token"]) for body in reversed(history.responses) if body.get("kind") == "TokenRequest")


def credentials() -> Script:
    """Tokens are used when their time is over or their object is deleted. Users act as others, and approve and sign at will."""
    signing = Resource("/apis/certificates.k8s.io/v1", "certificatesigningrequests")
    read = send("GET", CONFIG_MAPS, "")

    def read_with_token(token: str, **headers: str) -> Send:
        return with_headers({"authorization": f"Bearer {token}"} | {f"impersonate-{key}": headers[key] for key in headers}, read)

    def issue_token(account: str, **spec: Any) -> Send:
        return send("POST", SERVICE_ACCOUNTS, account, {"spec": spec}, "/token")

    def expect_refusal(history: History) -> Send:
        return forbidden(read_with_token(_find_last_token(history)))

    def use_and_revoke(issue: Send, revoke: Send, seconds: float = 11) -> list[Action]:
        """Use a token, revoke it, and expect a refusal after a wait. The server remembers an accepted token for 10 s."""

        return [
            issue,
            Decide(lambda history: together(read_with_token(_find_last_token(history)), revoke)),
            Wait(seconds),
            Decide(expect_refusal),
        ]

    def misuse_token(history: History) -> Send:
        valid = _find_last_token(history)
        others = {"user": "other"}, {"user": "system:serviceaccount:default:bot"}
        more = {"group": "system:masters"}, {"uid": "1"}, {"extra-scope": "all"}
        forged = valid[:-3] + valid[-3:][::-1].swapcase(), valid.rpartition(".")[0] + "."
        return forbidden(
            *map(read_with_token, forged),
            *(read_with_token(valid, **identity) for identity in others),
            *(read_with_token(valid, user="dev", **identity) for identity in more),
        )

    def issue_bound_token(kind: str, name: str) -> Send:
        return issue_token("default", boundObjectRef={"apiVersion": "v1", "kind": kind, "name": name})

    def decide(subresource: str, **status: Any) -> Send:
        return send("PATCH", signing, "it", {"status": status}, subresource, "application/merge-patch+json")

    def pem(kind: str) -> str:
        return b64encode(f"-----BEGIN {kind}-----\nAAAA\n-----END {kind}-----\n".encode()).decode()

    rules = [
        {
            "apiGroups": ["*"],
            "resources": ["configmaps", f"{signing.plural}/approval", f"{signing.plural}/status"],
            "verbs": ["*"],
        },
        {"apiGroups": [""], "resources": ["users"], "resourceNames": ["dev"], "verbs": ["impersonate"]},
        {"apiGroups": ["*"], "resources": ["signers"], "resourceNames": ["example.com/other"], "verbs": ["approve", "sign"]},
    ]
    everyone = [{"apiGroup": RBAC, "kind": "Group", "name": "system:authenticated"}]
    asked = {"request": pem("CERTIFICATE REQUEST"), "signerName": "example.com/own", "usages": ["client auth"]}
    approved, denied = ([{"type": type_, "status": "True"}] for type_ in ("Approved", "Denied"))
    setup = [
        ACCOUNT,
        create(CLUSTER_ROLES, "all", rules=rules),
        create(signing, "it", spec=asked),
        create(SECRETS, "it"),
        node("it"),
        create(BINDINGS, "all", roleRef={"apiGroup": RBAC, "kind": "ClusterRole", "name": "all"}, subjects=everyone),
        create(SERVICE_ACCOUNTS, "bot"),
        create(SERVICE_ACCOUNTS, "held", metadata=HOLD),
        pod("it"),
        pod("held", metadata=HOLD),
    ]
    actions = [
        *(issue_token("default"), Decide(misuse_token)),
        *(issue_token("default", audiences=["other"]), Decide(expect_refusal)),
        *use_and_revoke(issue_token("default", expirationSeconds=600), together(), 661),
        *use_and_revoke(issue_token("bot"), together(delete(SERVICE_ACCOUNTS, "bot"), create(SERVICE_ACCOUNTS, "bot"))),
        *use_and_revoke(issue_token("bot"), delete(SERVICE_ACCOUNTS, "bot")),
        *use_and_revoke(issue_token("held"), delete(SERVICE_ACCOUNTS, "held"), 61),
        *use_and_revoke(issue_bound_token("Pod", "it"), together(delete(PODS, "it"), pod("it"))),
        *use_and_revoke(issue_bound_token("Pod", "held"), delete(PODS, "held"), 61),
        *(
            *use_and_revoke(issue_bound_token("Secret", "it"), delete(SECRETS, "it")),
            *use_and_revoke(issue_bound_token("Node", "it"), delete(NODES, "it")),
        ),
        forbidden(as_user("dev", decide("/approval", conditions=approved)), decide("/status", conditions=approved)),
        decide("/approval", conditions=approved),
        forbidden(as_user("dev", decide("/status", certificate=pem("CERTIFICATE")))),
        decide("/status", certificate=pem("CERTIFICATE")),
        forbidden(
            decide("/approval", conditions=denied),
            decide("/approval", conditions=approved + denied),
            decide("/status", certificate=None),
        ),
    ]
    return Script(RULES, setup, actions, access=Access("RBAC"))


SCRIPTS = pod_guards, fixed_pods, scoped_quotas, credentials
