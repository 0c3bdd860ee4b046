"""The default test of an API server's responses: chooses among the request scripts that ship, and records them.

The scripts are the recordings of real servers in traces/real/apiserver. The test sends the first of each theme, and the everyday
requests. A script that needs cluster-wide objects has the precautions of `conform cluster`: the user has named the cluster, and
it has no workloads.
"""

from contextlib import closing

from kubeproof.conformance.conform.cluster.api import Api
from kubeproof.conformance.conform.cluster.foreign import list_user_workloads
from kubeproof.conformance.record.kubernetes.kubeconfig import read_kubeconfig
from kubeproof.conformance.record.kubernetes.obstacles import BROKEN_POLICIES
from kubeproof.conformance.record.kubernetes.profile import inspect_server
from kubeproof.conformance.record.kubernetes.reach import confine, may_break_policies, needs_whole_cluster
from kubeproof.conformance.record.kubernetes.record import EVERYDAY, SHIPPED, RecordingSummary, record_scripts
from kubeproof.conformance.record.kubernetes.runner import estimate_seconds
from kubeproof.conformance.record.kubernetes.story import NeedsServerAccess, RequestScript, read_request_scripts
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.objects.fields import name, namespace
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.themes import NEEDS_CLUSTER


def record_shipped_scripts(kubeconfig: str, out: str, context: str | None, *, allows_workloads: bool) -> RecordingSummary:
    """Send a script of each theme to a kubeconfig's server, and write the responses to `out`. Raises InvalidInput."""
    access = read_kubeconfig(kubeconfig, context)
    inspect_server(access)  # A server that does not respond is an error, and no reason to skip scripts.
    scripts, unsent = select_scripts()
    if objection := _find_objection(kubeconfig, context, allows_workloads=allows_workloads):
        reason = f"{NEEDS_CLUSTER}, but {objection}"
        unsent |= {script.identity.theme: reason for script in scripts if needs_whole_cluster(script)}
    return record_scripts(access, [script for script in scripts if script.identity.theme not in unsent], out, unsent)


def select_scripts() -> tuple[list[RequestScript], dict[str, str]]:
    """Return the everyday script, one of each other theme (the slowest first), and why some themes cannot be tested."""
    scripts = read_request_scripts(EVERYDAY)
    unsent = {}
    for path in sorted(SHIPPED.glob("*-1.ndjson.gz")):
        try:
            scripts += map(confine, read_request_scripts(str(path)))
        except NeedsServerAccess:
            unsent[path.name.removesuffix("-1.ndjson.gz")] = "a client can neither restart the server nor compact its store"
    for script in scripts:
        if any(may_break_policies(line, script) for line in script.lines):
            unsent[script.identity.theme] = BROKEN_POLICIES
    scripts = [script for script in scripts if script.identity.theme not in unsent]
    return sorted(scripts, key=lambda script: (not script.identity.is_everyday, -estimate_seconds(script))), unsent


def _find_objection(kubeconfig: str, context: str | None, *, allows_workloads: bool) -> str:
    """Return why `conform cluster` would refuse the cluster, or ""."""
    try:
        access = read_kubeconfig(kubeconfig, context, needs_choice=True)
    except InvalidInput:
        return "the kubeconfig has several contexts, so name one with --context"
    if allows_workloads:
        return ""
    with closing(Api(access)) as api:
        try:
            workload = next(list_user_workloads(api.discover()), None)
        except InvalidInput:
            return "the cluster's workloads cannot be listed; --allow-workloads sends them anyway"
    if workload is None:
        return ""
    return f"the cluster has {workload['kind']} {namespace(workload)}/{name(workload)}; --allow-workloads sends them anyway"
