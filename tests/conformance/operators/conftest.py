"""A fixture that shortens campaigns."""

import pytest

from kubeproof.conformance.operators.campaign import Campaign


@pytest.fixture
def one_order(request, monkeypatch):
    """Outside `slow`, run the built-in controllers in one order. That halves a campaign whose outcome depends on no order."""
    if not request.node.get_closest_marker("slow"):
        monkeypatch.setattr(Campaign, "orders", Campaign.orders[:1])
