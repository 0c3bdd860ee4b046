"""Lists every documented bug, with the scenarios and simulations that find it."""

from collections.abc import Iterator

from kubeproof.conformance.catalogue import load_known_bugs
from kubeproof.conformance.commands.bugs.references import spell_out
from kubeproof.conformance.run.settings.failures import SIMULATION, name_failure
from kubeproof.conformance.systems.etcd.simulation import bugs as etcd
from kubeproof.conformance.systems.kubernetes.simulation import bugs as cluster
from kubeproof.conformance.systems.raft.simulation import registry as raft
from kubeproof.impl.bugs import Bug
from tools.manual.markdown import code, table
from tools.manual.raft import as_typed
from tools.manual.scenarios import all_scenarios


def all_bugs() -> str:
    """Return one table of the bugs of all components."""
    # The flaws of etcd-io/raft itself are options of the reference, not switches, so only the simulator declares them.
    bugs = load_known_bugs() | {name: Bug(each.reference, each.kind, each.sentence) for name, each in raft.BUGS.items()}
    rows = [
        (code(name), spell_out(bug.reference), bug.sentence, bug.kind, code(*_scenarios(name)), "; ".join(_simulations(name)))
        for name, bug in bugs.items()
    ]
    return table(("bug", "reference", "what is wrong", "kind", "scenarios", "simulation, and what it violates"), rows)


def _scenarios(name: str) -> list[str]:
    return [path.stem for path, scenario in all_scenarios() if name in scenario.bugs]


def _simulations(name: str) -> Iterator[str]:
    if bug := raft.BUGS.get(name):
        options = [f"--set {option}={as_typed(value)}" for option, value in bug.options.items()]
        yield f"{code(' '.join(['raft', *options]))}: {code(bug.breaks)}"
    for row in etcd.FOUND:
        if row.bug == name:
            arguments = _flags(nodes=row.nodes, faults=_name_faults(row.faults), seed=row.seed)
            arguments += "".join(_flags(bug=other) for other in row.others)
            yield f"`etcd{arguments}`: {code(row.property)}"
    for each in cluster.FOUND:
        if each.bug == name:
            faults = _name_faults(each.faults)
            flags = _flags(masters=each.masters, nodes=cluster.NODES, workload=each.workload, faults=faults, seed=each.seed)
            yield f"`cluster{flags}`: {code(each.property)}"


def _name_faults(ids: str) -> str:
    return ",".join(name_failure(SIMULATION, id_) for id_ in ids.split(","))


def _flags(**values: int | str) -> str:
    return "".join(f" --{name} {value}" for name, value in values.items() if value != "")
