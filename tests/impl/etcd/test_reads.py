"""Linearizable reads share a round of ReadIndex, as in etcd's linearizableReadLoop."""

from itertools import count

from kubeproof.impl.etcd.reads import Reads


def start():
    """Return reads whose first round, for request 7, has started at time 1000, and the ids that Raft has got."""
    asked = []
    reads = Reads(count(1).__next__, asked.append)
    reads.wait(7, 1000)
    return reads, asked


def test_a_round_is_repeated_every_half_second_until_it_times_out():
    reads, asked = start()
    ticks = [(reads.tick(now_ms, 1200), len(asked)) for now_ms in (1499, 1500, 1999, 2000, 2199, 2200)]
    assert ticks == [((), 1), ((), 2), ((), 2), ((), 3), ((), 3), ((7,), 3)]


def test_the_first_confirmation_of_any_of_its_ids_ends_the_asking():
    reads, asked = start()
    reads.ask_again(1000)
    reads.confirm(9, 1)
    assert reads.is_asking
    reads.confirm(1, 5)
    reads.confirm(2, 6)
    reads.ask_again(1000)
    reads.wait(8, 1000)
    assert (reads.is_asking, reads.tick(9000, 1200), asked) == (False, (), [1, 2])
    assert (reads.served(4, 9000), reads.served(5, 9000), asked) == ((), (7,), [1, 2, 3])
    assert reads.end(9000) == (8,)
    reads.confirm(3, 5)
    assert not reads.is_asking
