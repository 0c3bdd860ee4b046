"""Linearizable reads share a round of ReadIndex, as in etcd's linearizableReadLoop."""

from itertools import count

from kubeproof.impl.etcd.reads import Reads

START_MS = 1000
TIMEOUT_MS = 1200
LATER_MS = 9000
FIRST_READ = 7
SECOND_READ = 8
FIRST_TRY = 1
SECOND_TRY = 2
THIRD_TRY = 3
READ_INDEX = 5


def start():
    """Return reads whose round for the first read has just started, and the ids of the tries that Raft has got."""
    tries = []
    reads = Reads(new_id=count(FIRST_TRY).__next__, ask_raft=tries.append)
    reads.wait(FIRST_READ, START_MS)
    return reads, tries


def start_confirmed():
    """Return the same after a second try, and after Raft has confirmed the first."""
    reads, tries = start()
    reads.ask_again(START_MS)
    reads.confirm(FIRST_TRY, READ_INDEX)
    return reads, tries


def test_a_round_is_repeated_every_half_second():
    reads, tries = start()
    tries_after_ms = {
        499: [FIRST_TRY],
        500: [FIRST_TRY, SECOND_TRY],
        999: [FIRST_TRY, SECOND_TRY],
        1000: [FIRST_TRY, SECOND_TRY, THIRD_TRY],
    }
    for elapsed_ms, expected in tries_after_ms.items():
        timed_out = reads.tick(START_MS + elapsed_ms, TIMEOUT_MS)
        assert not timed_out
        assert tries == expected


def test_a_round_times_out_with_its_reads():
    reads, _ = start()
    assert reads.tick(START_MS + TIMEOUT_MS - 1, TIMEOUT_MS) == ()
    assert reads.tick(START_MS + TIMEOUT_MS, TIMEOUT_MS) == (FIRST_READ,)
    assert not reads.is_asking


def test_a_confirmation_of_an_unknown_try_is_ignored():
    reads, _ = start()
    reads.confirm(THIRD_TRY, READ_INDEX)
    assert reads.is_asking


def test_a_confirmed_round_is_neither_repeated_nor_timed_out():
    reads, tries = start_confirmed()
    assert not reads.is_asking
    reads.ask_again(START_MS)
    timed_out = reads.tick(LATER_MS, TIMEOUT_MS)
    assert not timed_out
    assert tries == [FIRST_TRY, SECOND_TRY]


def test_reads_are_served_when_the_index_of_the_first_confirmation_is_applied():
    reads, _ = start_confirmed()
    reads.confirm(SECOND_TRY, READ_INDEX + 1)
    assert reads.served(applied_index=READ_INDEX - 1, now_ms=LATER_MS) == ()
    assert reads.served(applied_index=READ_INDEX, now_ms=LATER_MS) == (FIRST_READ,)


def test_a_read_that_arrives_during_a_round_waits_for_the_next():
    reads, tries = start_confirmed()
    reads.wait(SECOND_READ, START_MS)
    assert tries == [FIRST_TRY, SECOND_TRY]
    assert reads.served(applied_index=READ_INDEX, now_ms=LATER_MS) == (FIRST_READ,)
    assert tries == [FIRST_TRY, SECOND_TRY, THIRD_TRY]
    assert reads.end(LATER_MS) == (SECOND_READ,)


def test_a_confirmation_after_the_end_of_its_round_starts_nothing():
    reads, _ = start()
    reads.end(LATER_MS)
    reads.confirm(FIRST_TRY, READ_INDEX)
    assert not reads.is_asking
    assert reads.served(applied_index=READ_INDEX, now_ms=LATER_MS) == ()
