"""Plays a script of kubernetes/scripted/ in the harness, where a real component replaces one of its processes.

A script does the work of most kubelets and controllers itself. So its cluster has only the processes that it names, and a state
must be converged only where the script says so.
"""

from collections.abc import Collection, Iterator
from functools import cache

from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.scripted.processes import build_starters
from kubeproof.conformance.systems.kubernetes.scripted.script import Action, Converge, Decide, Script, Send
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.client.process import Start
from kubeproof.impl.control_plane.names import SCHEDULER


@cache
def load_script(name: str) -> Script:
    """Return a script that ships. Workers get only its name, since its functions cannot be pickled."""
    from kubeproof.conformance.systems.kubernetes.scripted.scripts import SCRIPTS

    return SCRIPTS[name]()


def list_actions(script: Script) -> list[Action]:
    """Return the action of each step."""
    return [*script.setup, *script.actions]


def assemble_others(script: Script, replaces: Collection[str], history: History) -> tuple[Start, ...]:
    """Return the starters of the script's processes, without the one that is replaced."""
    others = script._replace(scheduler=None) if SCHEDULER in replaces else script._replace(controllers=())
    return tuple(build_starters(others, history).values())


def generate_requests(script: Script, step: int, history: History) -> Iterator[Request]:
    """Yield the requests of a step. Each may depend on the objects that the previous one has left."""
    action = list_actions(script)[step - 1]
    if isinstance(action, Decide):
        action = action.choose(history)
    assert isinstance(action, Send)
    for make in action.requests:
        yield make(history.objects)


def find_due_rules(script: Script, step: int) -> set[str]:
    """Return the ids of the rules that a script demands of the state after a step."""
    if not isinstance(list_actions(script)[step - 1], Converge):
        return set()
    return {rule.id for rule in (*script.rules, *script.hazards)}
