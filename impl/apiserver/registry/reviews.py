"""The kinds of questions about users and what they may do (kubernetes, pkg/registry/authorization)."""

from kubeproof.impl.apiserver.strategy import Kind, Strategy

AUTHENTICATION, AUTHORIZATION = "authentication.k8s.io", "authorization.k8s.io"


class ReviewStrategy(Strategy):
    """Reviews are only sent."""

    actions = ("",)


REVIEWS: tuple[Kind, ...] = (
    Kind(AUTHENTICATION, "v1", "SelfSubjectReview", "selfsubjectreviews", ReviewStrategy(), namespaced=False),
    Kind(AUTHENTICATION, "v1", "TokenReview", "tokenreviews", ReviewStrategy(), namespaced=False),
    Kind(AUTHORIZATION, "v1", "LocalSubjectAccessReview", "localsubjectaccessreviews", ReviewStrategy()),
    Kind(AUTHORIZATION, "v1", "SelfSubjectAccessReview", "selfsubjectaccessreviews", ReviewStrategy(), namespaced=False),
    Kind(AUTHORIZATION, "v1", "SelfSubjectRulesReview", "selfsubjectrulesreviews", ReviewStrategy(), namespaced=False),
    Kind(AUTHORIZATION, "v1", "SubjectAccessReview", "subjectaccessreviews", ReviewStrategy(), namespaced=False),
)
