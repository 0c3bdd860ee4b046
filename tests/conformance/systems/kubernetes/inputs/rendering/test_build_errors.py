"""The real Helm complains of each template, and only a mistake that every version rejects is beyond doubt."""

import pytest

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.kubernetes.inputs.rendering.rendering import Chart, FailedBuild, render_chart
from tests.conformance.cli.test_repositories import needs_helm, write
from tests.sampling import sample

pytestmark = [pytest.mark.long, needs_helm]
GUARD = '{{ if semverCompare "%s" .Capabilities.HelmVersion.Version }}{{ fail "upgrade first" }}{{ end }}'
MISTAKES = [
    GUARD % "<1" + '{{ required "give a name" .Values.name }}',
    "{{ .Values.absent | b64enc }}",
    "{{ .Values.absent.key }}",
    '{{ index .Values.absent "key" }}',
    '{{ range list "a" }}{{ .Values.key }}{{ end }}',
    '{{ include "absent" . }}',
    "{{ if true }}",
    "{{ .Values.key }",
    "{{ $absent }}",
    "a: b: c",
    "{{ gt .Values.absent 1 }}",
    "{{ index list 0 }}",
    "{{ div 1 .Values.absent }}",
    "{{ .Values.a .Values.b }}",
    '{{ range list "a" }}{{ .Release.Name }}{{ end }}',
]
DOUBTFUL = [
    GUARD % "<99-0",
    '{{ tpl "{{ later }}" . }}',
    "{{ .Capabilities.Later }}",
    '{{ .Files.Later "a" }}',
    "{{ toYaml .Values 2 }}",
    "{{ if true }}{{ else range .Values }}{{ end }}",
]


@pytest.mark.parametrize("template", sample([*MISTAKES, *DOUBTFUL], [*MISTAKES[:2], *DOUBTFUL[:2]]))
def test_only_a_known_mistake_is_beyond_doubt(template, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write({"Chart.yaml": "{apiVersion: v2, name: web, version: 1.0.0}", "templates/a.yaml": template})
    with pytest.raises(FailedBuild) as raised:
        render_chart(Chart("."), Limits())
    assert bool(raised.value.doubt) == (template in DOUBTFUL) == ("this machine has helm v" in str(raised.value))
