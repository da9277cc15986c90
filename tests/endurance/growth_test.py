"""The soak's rule tells a leak from what a healthy replica does."""
import sys

from growth import grows

SECONDS = range(1800)
CASES = {
    "a leak of 2 KiB a second is growth": grows("memory", [8 + second / 512 for second in SECONDS]),
    "a descriptor lost every minute is growth": grows("descriptors", [30 + second // 60 for second in SECONDS]),
    "a journal that is never cut is growth": grows("disk", [64 + 32 * (second // 300) for second in SECONDS]),
    "a cache that fills in the warm-up is none": not grows("memory", [min(second, 300) / 10 for second in SECONDS]),
    "a segment that comes and goes is none": not grows("disk", [64 + 32 * (second // 700 % 2) for second in SECONDS]),
    "a peak at the end is none": not grows("memory", [8 if second < 1780 else 80 for second in SECONDS]),
}
for name, holds in CASES.items():
    print("ok" if holds else "not ok", name)
sys.exit(not all(CASES.values()))
