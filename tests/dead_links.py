#!/usr/bin/env python3
"""dead_links.py PREFIX: prints each dead link of the manual that is installed under PREFIX, and then fails.

A link is dead if its file is missing or outside PREFIX, or if its page has no heading for its anchor.
"""
import collections
import pathlib
import re
import sys


def prose_of(page):
    return re.sub(r"^ *```.*?^ *```", "", page.read_text(encoding="utf-8"), flags=re.S | re.M)


def targets_of(page):
    text = re.sub(r"`[^`]*`", "code", prose_of(page))
    targets = re.findall(r"\]\(([^)]*)\)", text) + re.findall(r"^\[[^]]+\]: +(\S+)", text, flags=re.M)
    return [target for target in targets if not re.match(r"[a-z]+:", target)]


def anchors_of(page):
    """As GitHub makes them: the second heading with the same words ends in -1."""
    seen = collections.Counter()
    for heading in re.findall(r"^#+ +(.*)", prose_of(page), flags=re.M):
        anchor = re.sub(r"\]\([^)]*\)|[^\w -]", "", heading.strip().lower()).replace(" ", "-")
        yield f"{anchor}-{seen[anchor]}" if seen[anchor] else anchor
        seen[anchor] += 1


def is_alive(page, target, prefix):
    path, _, anchor = target.partition("#")
    file = (page.parent / path).resolve() if path else page
    if not file.exists() or not file.is_relative_to(prefix):
        return False
    return not anchor or (file.suffix == ".md" and anchor in anchors_of(file))


def main(prefix):
    pages = sorted((prefix / "share/doc/quintet").rglob("*.md"))
    links = [(page, target) for page in pages for target in targets_of(page)]
    dead = [(page, target) for page, target in links if not is_alive(page, target, prefix)]
    for page, target in dead:
        print(f"{page.relative_to(prefix)}: {target}")
    print(f"{len(dead)} of {len(links)} links in {len(pages)} pages are dead")
    return 1 if dead or not links else 0


sys.exit(main(pathlib.Path(sys.argv[1]).resolve()))
