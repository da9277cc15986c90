"""The soak's rule tells a leak from what a healthy replica does."""
from growth import grows

SECONDS = range(1800)


def test_a_leak_of_2_kib_a_second_is_growth():
    assert grows("memory", [8 + second / 512 for second in SECONDS])


def test_a_descriptor_lost_every_minute_is_growth():
    assert grows("descriptors", [30 + second // 60 for second in SECONDS])


def test_a_journal_that_is_never_cut_is_growth():
    assert grows("disk", [64 + 32 * (second // 300) for second in SECONDS])


def test_a_cache_that_fills_in_the_warm_up_is_none():
    assert not grows("memory", [min(second, 300) / 10 for second in SECONDS])


def test_a_segment_that_comes_and_goes_is_none():
    assert not grows("disk", [64 + 32 * (second // 700 % 2) for second in SECONDS])


def test_a_peak_at_the_end_is_none():
    assert not grows("memory", [8 if second < 1780 else 80 for second in SECONDS])
