"""Builds small manuals with the settings and hooks of the real site."""

import subprocess
import tempfile
import unittest
from pathlib import Path

HERE = Path(__file__).resolve().parent

SETTINGS = f"""
INHERIT: {HERE}/mkdocs.yml
docs_dir: docs
site_dir: site
hooks: [{HERE}/render.py, {HERE}/tables.py, {HERE}/check.py]
theme: {{custom_dir: {HERE}/theme}}
extra: {{repository: "https://code.example.com/main"}}
nav: [README.md, guides/dns.md]
"""


class SiteTest(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.root = Path(directory.name)
        self.write("mkdocs.yml", SETTINGS)
        self.write("CONTRIBUTING.md", "# Contributing\n\n## Release\n")
        self.write_in_docs("README.md", "# Manual\n\n## `drain --wait` & more\n")

    def write(self, name, text):
        path = self.root / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)

    def write_in_docs(self, name, text):
        self.write(Path("docs", name), text)

    def build(self, guide):
        self.write_in_docs("guides/dns.md", f"# DNS\n\n{guide}\n")
        return subprocess.run(["mkdocs", "build"], cwd=self.root, capture_output=True, text=True)

    def assert_renders(self, guide, expected):
        result = self.build(guide)
        self.assertEqual(result.returncode, 0, result.stderr)
        self.assertIn(expected, (self.root / "site/guides/dns.html").read_text())

    def assert_fails(self, guide, message):
        result = self.build(guide)
        self.assertNotEqual(result.returncode, 0)
        self.assertIn(message, result.stderr)

    def test_a_link_that_leaves_the_manual_leads_to_the_repository(self):
        self.assert_renders("[a](../../CONTRIBUTING.md#release)", 'href="https://code.example.com/main/CONTRIBUTING.md#release"')

    def test_a_test_of_the_manual_is_linked_and_not_published(self):
        self.write_in_docs("docs_test.go", "package docs_test\n")
        self.assert_renders("[a](../docs_test.go)", 'href="https://code.example.com/main/docs/docs_test.go"')
        self.assertFalse((self.root / "site/docs_test.go").exists())

    def test_a_checklist_has_check_boxes(self):
        self.assert_renders("- [ ] Test a reload.", 'type="checkbox"')

    def test_a_code_block_is_not_rewritten(self):
        self.assert_renders("```text\n[a](../../missing.md)\n```", "[a](../../missing.md)")

    def test_headings_have_the_anchors_that_github_gives_them(self):
        self.assert_renders("[a](../README.md#drain---wait--more)", 'href="../index.html#drain---wait--more"')

    def test_a_cell_names_its_column_and_shows_a_pipe_without_its_backslash(self):
        table = "| flag | **value** |\n|---|---|\n| a | b |\n| c | `mqtt\\|tcp` |"
        self.assert_renders(table, '<td data-column="value"><code>mqtt|tcp</code></td>')

    def test_a_link_to_a_missing_page_fails(self):
        self.assert_fails("[a](missing.md)", "missing.md")

    def test_a_link_to_a_missing_heading_fails(self):
        self.assert_fails("[a](../README.md#missing)", "guides/dns.html links to ../index.html#missing, which does not exist")

    def test_a_link_to_a_missing_source_file_fails(self):
        self.assert_fails("[a](../../missing.go)", "guides/dns.md links to ../../missing.go, which is not in the repository")

    def test_a_picture_from_another_host_fails(self):
        self.assert_fails("![a](https://pictures.example.com/a.png)", "from another host")

    def test_a_page_without_a_menu_entry_fails(self):
        self.write_in_docs("guides/new.md", "# New\n")
        self.assert_fails("Text.", "guides/new.md has no menu entry")


if __name__ == "__main__":
    unittest.main()
