"""How a webhook is reached, for admission and for conversion (apiserver, pkg/util/webhook/validation.go)."""

import re
from collections.abc import Iterator, Sequence
from urllib.parse import SplitResult, urlsplit

from kubeproof.impl.apiserver import checks
from kubeproof.impl.apiserver.defaults import fill
from kubeproof.impl.apiserver.errors import Cause, forbidden_field, invalid_value, required
from kubeproof.impl.apiserver.names import LABEL_1035, SUBDOMAIN
from kubeproof.impl.apiserver.strategy import Object
from kubeproof.impl.apiserver.webhook_calls import REVIEW_VERSIONS

FORM = "; desired format: https://host[/path]"
MALFORMED = re.compile(
    r"[\x00-\x1f\x7f]|^(?![A-Za-z][-+.A-Za-z0-9]*:)[^/?#]*:|^[^?]*%(?![0-9A-Fa-f]{2})|^[^/?#]*//[^/?#]*[ \\^`{|}]"
    r"|^[^/?#]*//[^/?#\[]*:[0-9]*[^0-9/?#@:][^/?#@:]*(?:[/?#]|$)"
)
"""What Go's url.Parse rejects: control characters, a missing scheme, broken escapes, odd hosts, and ports that are no numbers."""


def default_client(config: Object | None) -> None:
    """Fill in the port of a Service."""
    if config and config.get("service") is not None:
        fill(config["service"], port=443)


def client_problems(config: Object, field: str) -> Iterator[Cause]:
    """Problems with a clientConfig."""
    url, service = config.get("url"), config.get("service")
    if (url is None) == (service is None):
        yield required(field, "exactly one of url or service is required")
    elif service is None:
        yield from _url_problems(config["url"], f"{field}.url")
    else:
        # Kubernetes passes name and namespace in the wrong order, so each is reported under the other's field.
        for name, shown in (("namespace", "name"), ("name", "namespace")):
            if not service.get(name):
                yield required(f"{field}.service.{shown}")
        yield from checks.between(f"{field}.service.port", service["port"], 1, 65535)
        yield from _path_problems(service.get("path") or "/", f"{field}.service.path")


def _parsed(url: str) -> SplitResult | None:
    try:
        return None if MALFORMED.search(url) else urlsplit(url)
    except ValueError:
        return None


def _url_problems(url: str, field: str) -> Iterator[Cause]:
    parts = _parsed(url)
    if parts is None:
        yield required(field, f"url must be a valid URL{FORM}")
        return
    user, at, host = parts.netloc.rpartition("@")
    if parts.scheme != "https":
        yield invalid_value(field, parts.scheme, f"'https' is the only allowed URL scheme{FORM}")
    if not host:
        yield invalid_value(field, host, f"host must be specified{FORM}")
    if at:
        yield invalid_value(field, user, "user information is not permitted in the URL")
    if parts.fragment:
        yield invalid_value(field, parts.fragment, "fragments are not permitted in the URL")
    if parts.query:
        yield invalid_value(field, parts.query, "query parameters are not permitted in the URL")


def _path_problems(path: str, field: str) -> Iterator[Cause]:
    if path == "/":
        return
    if not path.startswith("/"):
        yield invalid_value(field, path, "must start with a '/'")
    for number, segment in enumerate(path[1:].removesuffix("/").split("/")):
        if not segment:
            yield invalid_value(field, path, f"segment[{number}] may not be empty")
        elif problem := SUBDOMAIN.problem(segment):
            yield invalid_value(field, path, f"segment[{number}]: {problem}")


def version_problems(versions: Sequence[str], field: str) -> Iterator[Cause]:
    """Problems with the versions of reviews that a webhook understands."""
    if not versions:
        yield required(field, f"must specify one of {', '.join(REVIEW_VERSIONS)}")
        return
    for number, version in enumerate(versions):
        if version in versions[:number]:
            yield invalid_value(f"{field}[{number}]", version, "duplicate version")
        else:
            yield from checks.formed(f"{field}[{number}]", version, LABEL_1035)
    if not {*versions} & {*REVIEW_VERSIONS}:
        yield invalid_value(field, versions, f"must include at least one of {', '.join(REVIEW_VERSIONS)}")


def conversion_problems(conversion: Object) -> Iterator[Cause]:
    """Problems with the webhook in `spec.conversion` of a CustomResourceDefinition. Fields have their internal names."""
    webhook = conversion.get("webhook") or {}
    config, versions = webhook.get("clientConfig"), webhook.get("conversionReviewVersions") or ()
    of_config, of_versions = "spec.conversion.webhookClientConfig", "spec.conversion.conversionReviewVersions"
    if conversion.get("strategy") != "Webhook":
        for field in [of_config] * (config is not None) + [of_versions] * bool(versions):
            yield forbidden_field(field, "should not be set when strategy is not set to Webhook")
        return
    if config is None:
        yield required(of_config, "required when strategy is set to Webhook")
    else:
        yield from client_problems(config, of_config)
    yield from version_problems(versions, of_versions)
