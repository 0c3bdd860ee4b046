"""Times are rounded to microseconds, and most fields drop those."""

import pytest

from kubeproof.impl.client.times import micro_timestamp, seconds, timestamp

pytestmark = pytest.mark.fast


@pytest.mark.parametrize(("time", "second", "micros"), [(59.75, "00:59", "750000"), (59.9999999, "01:00", "000000")])
def test_texts(time, second, micros):
    assert (timestamp(time), micro_timestamp(time)) == (f"1970-01-01T00:{second}Z", f"1970-01-01T00:{second}.{micros}Z")
    assert seconds(micro_timestamp(time)) == round(time, 6)
