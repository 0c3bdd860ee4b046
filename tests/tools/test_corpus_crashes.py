"""No object that the API server accepts makes a controller or the scheduler raise or spin.

The candidates are those of the corpus' generator. They follow the fields that the reference reads, so any change of the reference
may lead to others. `make corpus STEP=generate` tries many more, and is guided by the branches, too.
"""

from math import ceil

import pytest

from kubeproof.conformance.systems.kubernetes.corpus.case import Case, Create, Patch
from kubeproof.conformance.systems.kubernetes.corpus.reference import play
from kubeproof.conformance.systems.kubernetes.corpus.wording import describe_case
from tests.sampling import sample_first
from tools.corpus.branches import Branches
from tools.corpus.material import MATERIALS, RELEASE
from tools.corpus.search import Search
from tools.corpus.selection import reduce_crash


@pytest.mark.parametrize(("seed", "effort"), sample_first([(1, 0.3), (1, 1), (2, 8)]))
@pytest.mark.parametrize("family", MATERIALS)
def test_no_accepted_object_makes_a_component_raise_or_spin(family, seed, effort):
    search = Search(family, seed, Branches())
    search.run(ceil(effort * (6 + MATERIALS[family].cases // 10)))
    reports = [(text, *describe_case(reduce_crash(case, text, Branches()))) for text, case in search.crashes.items()]
    assert not reports, "\n".join(line for report in reports for line in report)
    assert any(search.reads.paths.values()), "the components have read no object"


def test_a_job_with_a_condition_twice_is_resumed():
    conditions = [{"type": "Suspended", "status": "True"}, {"type": "Suspended", "status": "Unknown"}]
    patch = Patch("Job", "web", {"status": {"conditions": conditions}}, "status")
    _, observation = play(Case("", "job", [[Create(MATERIALS["job"].starts[0][0])], [patch]]), RELEASE)
    assert observation.events == ["Job Normal Resumed"]
