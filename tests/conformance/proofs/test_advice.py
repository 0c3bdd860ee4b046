"""What `prove` advises when the solver has answered, but no small state explains the answer."""

from kubeproof.conformance.proofs import custom
from kubeproof.conformance.proofs.work import ProofOptions
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.workers.executor import InProcess

FEW = """from kubeproof.spec import *
class Node(Element): "A node."
spec = Specification("few", "Few nodes are up.", (Node,))
spec.finite(Node)
up = spec.relation("up", Node)
ups = spec.size("ups", Node, up)
spec.init("none", forall(Node, lambda n: ~up(n)))
@spec.action
def start(do, n: Node):
    do.add(up, n)
@spec.invariant
def few():
    return ups() <= 100
"""


def test_more_time_is_not_advised_once_the_solver_has_answered(tmp_path, monkeypatch):
    for budget in ("SHORT_SEARCH_S", "STRENGTHEN_S", "LONG_SEARCH_S"):
        monkeypatch.setattr(custom, budget, 0)
    path = tmp_path / "few.py"
    path.write_text(FEW)
    [result] = custom.prove_file(str(path), "few", ProofOptions(InProcess()), Limits())
    assert "declare larger universes" in result.message
    assert {gap.kind for gap in result.gaps} == {"unsettled"}
