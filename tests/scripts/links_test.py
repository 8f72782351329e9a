"""Checks that every relative link in the Markdown files leads to an existing file and heading."""

import pathlib
import re
import subprocess
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]


def prose(page):
    return re.sub(r"^```.*?^```$", "", page.read_text(encoding="utf-8"), flags=re.MULTILINE | re.DOTALL)


def anchors(page):
    """The anchors that GitHub generates for the page's headings."""
    return {re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-") for heading in re.findall(r"^#+ (.*)$", prose(page), re.MULTILINE)}


def links(page):
    """Yields the text, target file and anchor of each relative link."""
    for link in re.findall(r"\]\(([^)\s]+)\)", prose(page)):
        if not re.match(r"\w+:", link):
            path, _, anchor = link.partition("#")
            yield link, (page.parent / path).resolve() if path else page, anchor


def dead_links(page):
    return [link for link, target, anchor in links(page) if not target.exists() or (anchor and anchor not in anchors(target))]


def tracked(*patterns):
    names = subprocess.run(["git", "ls-files", *patterns], cwd=ROOT, check=True, capture_output=True, text=True).stdout
    return [ROOT / name for name in names.splitlines()]


class Links(unittest.TestCase):
    def test_dead_links_are_found(self):
        with tempfile.TemporaryDirectory() as folder:
            page = pathlib.Path(folder, "a.md")
            page.write_text("# A `b`.c\n[1](a.md#a-bc) [2](#a-bc) [3](https://example.org) [4](b.md) [5](#b) [6](a.md#c)\n")
            self.assertEqual(dead_links(page), ["b.md", "#b", "a.md#c"])

    def test_no_link_is_dead(self):
        pages = tracked("*.md")
        self.assertGreater(len(pages), 50)
        self.assertEqual([f"{page.relative_to(ROOT)}: {link}" for page in pages for link in dead_links(page)], [])

    def test_every_page_is_linked(self):
        linked = {target for page in tracked("*.md") for _, target, _ in links(page) if target != page}
        self.assertEqual([page for page in tracked("docs/*.md") if page not in linked], [])

    def test_index_lists_every_page(self):
        indexes = [ROOT / "docs/README.md", ROOT / "docs/runbooks/README.md"]
        listed = {target for index in indexes for _, target, _ in links(index)}
        self.assertEqual([page for page in tracked("docs/*/*.md") if page not in listed], [])

    def test_pages_cited_in_code_exist(self):
        cited = {(source, page) for source in tracked("*.h", "*.cc", "*.proto", "*.go", "*.sh", "*.yaml", "*CMakeLists.txt")
                 for page in re.findall(r"(?<![\w/])docs/[\w/-]+\.md", source.read_text(encoding="utf-8"))}
        self.assertGreater(len(cited), 50)
        self.assertEqual([f"{source.relative_to(ROOT)}: {page}" for source, page in cited if not (ROOT / page).exists()], [])


if __name__ == "__main__":
    unittest.main()
