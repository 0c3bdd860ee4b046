"""Long texts that once made a pattern backtrack. Each takes milliseconds in linear time, and minutes in quadratic time."""

from pkgutil import resolve_name

import pytest

LENGTH = 200_000
K = "conformance.systems.kubernetes"
CASES = [
    ("conformance.explore.dependencies:_IMPORT.findall", "import(", "#"),
    ("conformance.explore.dependencies:_NAME.findall", "", " "),
    ("conformance.explore.dependencies:_NEVER_RUN.findall", "if TYPE_CHECKING:\n", " "),
    ("conformance.operators.harness.sandbox.last_error:FRAME.match", "", "."),
    ("conformance.operators.plan:LOADS_CODE.fullmatch", "", "JAVA_"),
    ("conformance.scenarios.reading:NOT_DECIMAL.fullmatch", "", ":"),
    (f"{K}.recorded_responses.apiserver.references:REFERENCE.findall", "", "{{0:a"),
    (f"{K}.recorded_responses.controllers.steps:UID.findall", "", "{uid a/a"),
    (f"{K}.inputs.repository.applications:OBJECT.search", b"", b"\n"),
    (f"{K}.inputs.parsing.helm_output:strip_helm_output", b"\nMANIFEST:x\n", b"NAME: a\nNAMESPACE: a\n"),
    (f"{K}.logs.facts.selectors:_TERM.findall", "", "(a"),
    *((f"{K}.objects.confidential:conceal", " ", part) for part in ("a", " ", "\n", "eyJ", "://a:", "token\\", "env:")),
    ("impl.apiserver.json_paths:COMPARISON.fullmatch", "a", "="),
    ("impl.apiserver.registry.pod_environment:SUBSCRIPT.fullmatch", "", "a['"),
    ("impl.apiserver.selectors:_EXISTENCE.fullmatch", "", " "),
    ("impl.apiserver.selectors:_RELATION.fullmatch", "a==", " "),
    ("impl.apiserver.selectors:_TERM.findall", "", ",a"),
    ("impl.controllers.template_text:QUANTITY.fullmatch", "", "0"),
    ("impl.node.stand_in:TAG.findall", "", ":a"),
]


@pytest.mark.parametrize(("name", "start", "repeated"), CASES, ids=[name.rpartition(":")[2] for name, *_ in CASES])
def test_a_long_text_is_read_like_a_short_one(name, start, repeated):
    read = resolve_name(f"kubeproof.{name}")
    end = "\n!/" if isinstance(start, str) else b"\n!/"
    assert bool(read(start + repeated * (LENGTH // len(repeated)) + end)) == bool(read(start + repeated * 3 + end))
