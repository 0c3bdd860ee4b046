"""Omits the requests that would harm a certain server, or whose responses depend on something that the reference lacks.

The recording keeps such a request as `skipped`, so the reference does not get it either, and the others are still compared. Its
theme can no longer conform.
"""

import re
from collections.abc import Sequence

from kubeproof.conformance.record.kubernetes.profile import Server
from kubeproof.conformance.record.kubernetes.reach import is_dry_run, list_fixed_addresses, may_break_policies
from kubeproof.conformance.record.kubernetes.story import Line, RequestScript
from kubeproof.conformance.systems.kubernetes.objects.fields import at

BROKEN_POLICIES = "the server's policies might find no new parameters afterwards, until it restarts"
SERVICES = re.compile(r"/api/v1/namespaces/[^/]+/services\b")
SECOND_FAMILY = re.compile(r'DualStack|"IPv6"|"clusterIPs?": (\[[^\]]*)?"[0-9a-f]*:')
TRIES_EACH_ADDRESS = re.compile(r"v1\.3[34]\b")
"""For a Service without a name, these releases try each address of the range, and create no other Service meanwhile
(kubernetes#135333). That takes minutes."""


def avoid_obstacles(scripts: Sequence[RequestScript], server: Server) -> tuple[list[RequestScript], dict[str, str]]:
    """Return the scripts without such requests, and a reason for each theme that has lost some."""
    changed = []
    reasons: dict[str, str] = {}
    for script in scripts:
        lines = []
        for line in script.lines:
            if obstacle := _find_obstacle(line, script, server):
                reasons.setdefault(script.identity.theme or "the script", f"requests were omitted, because {obstacle}")
            lines.append(line.omit(obstacle) if obstacle else line)
        changed.append(script._replace(lines=lines))
    return changed, reasons


def _find_obstacle(line: Line, script: RequestScript, server: Server) -> str:
    if "skipped" in line.shown:
        return ""
    if ignored := [name for name in line.step.headers if name.lower() in server.ignored_headers]:
        return f"the server or a proxy ignores the header {ignored[0]}, so they would be sent with your own rights"
    if not line.is_write:
        return ""
    if server.ignores_dry_runs and is_dry_run(line, script) and f"/namespaces/{script.namespace}" not in line.step.path:
        return "the server carries out dry runs, so it would change objects outside the script's namespace"
    if server.has_controllers and may_break_policies(line, script):
        return BROKEN_POLICIES
    return _find_obstacle_of_service(line, server) if SERVICES.match(line.step.path) else ""


def _find_obstacle_of_service(line: Line, server: Server) -> str:
    if server.prefers_ipv6:
        return "the cluster gives Services IPv6 addresses, and the reference IPv4 addresses"
    if server.is_dual_stack and SECOND_FAMILY.search(line.text):
        return "the cluster has two IP families, and the reference has one"
    if not server.taken_addresses.isdisjoint(list_fixed_addresses(line)):
        return "a Service of the cluster has a node port or a cluster IP that the script needs"
    has_name = at(line.step.body, "metadata", "name") or at(line.step.body, "metadata", "generateName")
    if line.step.method == "POST" and not has_name and TRIES_EACH_ADDRESS.match(server.version):
        return "a Service without a name would keep this release from creating others for minutes (kubernetes#135333)"
    return ""
