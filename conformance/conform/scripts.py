"""Turns the scripts that test the reference (kubernetes/scripted/) into plans for real components, for `conform --scripts`.

A script qualifies if it only sends requests, decides on them, and waits. Each of its actions, from its setup on, is one step,
which harness/control_plane/scripts.py takes. The plan has the name of the script's scenario.

Scripts run without faults, unless `--only` selects some. A script waits in real time, so some take minutes. Its cluster has
only the processes that the script names, and the rules that are specific to scripts are not checked.
"""

from kubeproof.conformance.conform.components import Component
from kubeproof.conformance.operators.harness.control_plane.scripts import list_actions, load_script
from kubeproof.conformance.operators.harness.inputs import Step
from kubeproof.conformance.operators.plan import Plan
from kubeproof.conformance.systems.kubernetes.rules.nodes import ENDED_MAX, LARGE
from kubeproof.conformance.systems.kubernetes.scripted.script import Action, Converge, Decide, Script, Send, Wait
from kubeproof.conformance.systems.kubernetes.scripted.scripts import SCRIPTS
from kubeproof.impl.control_plane.names import SCHEDULER, get_flag_name

PREFIX = "scripted-"
SCRIPT_FLAGS = {
    "ended-pods": (f"--terminated-pod-gc-threshold={ENDED_MAX}",),
    "zones": ("--node-monitor-grace-period=1000s", f"--large-cluster-size-threshold={LARGE}"),
}
"""The flags for the options that a script gives its controllers."""


def list_scripts(component: Component) -> list[str]:
    """Return the names of the plans for all scripts that can run a component."""
    return [PREFIX + name for name in SCRIPTS if _list_replaced(load_script(name), component)]


def make_script_plan(plan: str, component: Component) -> Plan | None:
    """Return the plan of this name, if it is that of a script that can run the component."""
    name = plan.removeprefix(PREFIX)
    if name == plan or name not in SCRIPTS:
        return None
    script = load_script(name)
    if not (replaces := _list_replaced(script, component)):
        return None
    steps = tuple(map(_make_step, list_actions(script)))
    return Plan(
        file=plan,
        setup=(),
        environment={},
        nodes=0,
        images=(),
        steps=steps,
        lines=(None,) * len(steps),
        invariants=(),
        accepted=frozenset(),
        replaces=replaces,
        script=name,
    )


def _make_step(action: Action) -> Step:
    if isinstance(action, Wait | Converge):
        return Step("wait", {"seconds": action.seconds})
    return Step("send", {})


def _list_replaced(script: Script, component: Component) -> tuple[str, ...]:
    """Return what a component does in a script; nothing if that needs a cloud or has faults of its own."""
    if script.cloud_controllers or not all(
        isinstance(action, Send | Decide | Wait | Converge) for action in list_actions(script)
    ):
        return ()
    names = [*map(get_flag_name, script.controllers)]
    if script.scheduler:
        names.append(SCHEDULER)
    return tuple(filter(component.can_replace, dict.fromkeys(names)))
