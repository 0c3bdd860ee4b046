"""Which differences the lag of a server's caches explains."""

import pytest

from kubeproof.conformance.record.kubernetes.lag import find_lags
from kubeproof.conformance.record.kubernetes.story import Line, RequestScript, Step
from kubeproof.conformance.run.results.features import Consequence
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.api import Script
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.causes import Cause

OWN = "/api/v1/namespaces/story"
LIMITS = f"POST {OWN}/limitranges"
POD = f"POST {OWN}/pods"
BINDING = "POST /apis/rbac.authorization.k8s.io/v1/namespaces/story/rolebindings"
DEFINITIONS = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
WIDGET = "POST /apis/story.example.com/v1/namespaces/story/widgets"
POLICY = "POST /apis/admissionregistration.k8s.io/v1/validatingadmissionpolicybindings"


def list_lags(requests, differences):
    """Each request has a method, a path and perhaps a header. Each difference has its request, its status and its name."""
    words = [request.split() for request in requests]
    lines = [Line(i, Step(i, method, path, dict.fromkeys(headers, "x")), {}) for i, (method, path, *headers) in enumerate(words)]
    causes = {Cause(Consequence.WRONG_OBJECT, name): number for number, _, name in differences}
    codes = {number: code for number, code, _ in differences}
    recorded = [{"code": codes.get(number, 200)} for number in range(len(lines))]
    return sorted(cause.name for cause in find_lags(RequestScript("", {}, Script("x", "x", "story"), lines), causes, recorded))


@pytest.mark.parametrize(
    ("write", "request_", "code", "name", "is_lag"),
    [
        (LIMITS, POD, 201, "pods create gets 201 for 403", True),
        (LIMITS, POD, 201, "pods spec.containers[].resources.limits is missing", True),
        (LIMITS, POD, 500, "pods create gets 500 for 403", False),
        (LIMITS, POD, 201, "pods spec.dnsPolicy is missing", False),
        (LIMITS, f"GET {OWN}/pods/a", 403, "pods get gets 403 for 200", False),
        (f"{LIMITS}?dryRun=All", POD, 201, "pods create gets 201 for 403", False),
        (BINDING, f"GET {OWN}/pods Impersonate-User", 403, "pods list gets 403 for 200", True),
        (BINDING, f"GET {OWN}/pods Impersonate-User", 200, "pods list items[] is missing", False),
        (BINDING, f"GET {OWN}/pods", 403, "pods list gets 403 for 200", False),
        (f"POST {DEFINITIONS}", WIDGET, 404, "widgets create gets 404 for 201", True),
        (f"POST {DEFINITIONS}", WIDGET, 201, "widgets create gets 201 for 422", False),
        (f"POST {DEFINITIONS}", "GET /apis/story.example.com/v1", 200, "discovery resources[] is missing", True),
        (f"PATCH {DEFINITIONS}/a", WIDGET, 201, "widgets create gets 201 for 422", True),
        (f"PATCH {DEFINITIONS}/a", POD, 201, "pods create gets 201 for 422", False),
        (f"PATCH {OWN}", POD, 201, "pods create gets 201 for 403", True),
        (f"PATCH {OWN}/pods/a", POD, 201, "pods create gets 201 for 403", False),
        (POLICY, POD, 422, "Status details.causes[] is surplus", True),
        (POLICY, POD, 201, "metadata.uid is missing", False),
        (POD, f"GET {OWN}/pods?resourceVersion=0", 200, "pods list items[] is missing", True),
        (POD, f"GET {OWN}/pods?resourceVersion=0", 500, "pods list gets 500 for 200", False),
        (POD, f"GET {OWN}/pods?resourceVersion=5", 200, "pods list items[] is surplus", True),
        (POD, f"GET {OWN}/pods?resourceVersion=5&resourceVersionMatch=Exact", 200, "pods list items[] is surplus", False),
        (POD, f"GET {OWN}/pods?resourceVersion=5&watch=1", 200, "pods watch [] differs", False),
        (POD, f"GET {OWN}/pods", 200, "pods list items[] is missing", False),
    ],
)
def test_a_cache_explains_only_what_it_decides(write, request_, code, name, is_lag):
    assert list_lags([write, request_], [(1, code, name)]) == [name] * is_lag


def test_a_write_that_met_a_stale_cache_explains_later_differences_of_its_resource():
    differences = [
        (1, 201, "pods create gets 201 for 403"),
        (2, 200, "pods list items[] is surplus"),
        (3, 200, "secrets list items[] is surplus"),
    ]
    lags = list_lags([LIMITS, POD, f"GET {OWN}/pods", f"GET {OWN}/secrets"], differences)
    assert lags == ["pods create gets 201 for 403", "pods list items[] is surplus"]
