"""MkDocs hooks that render Markdown which is written to be read in the repository."""

import html
import logging
import re
from pathlib import Path

from mkdocs.structure.files import File, Files

log = logging.getLogger("mkdocs.site")  # A warning fails the build, because mkdocs.yml sets strict.

DASHBOARD_FILES = Path(__file__).resolve().parents[2] / "edge/admin/ui"

# The other files below docs are tests, and the sources of diagrams.
PUBLISHED_SUFFIXES = {".md", ".svg", ".png", ".jpg", ".gif", ".proto"}

LINK_OR_CODE_BLOCK = re.compile(r"^```.*?^```$|\]\((?P<path>\.\./[^)#\s]*)(?P<anchor>#[^)\s]*)?\)", re.MULTILINE | re.DOTALL)


def on_config(config):
    config["mdx_configs"]["toc"]["slugify"] = github_anchor
    return config


def github_anchor(heading, separator):
    """Names a heading as GitHub does, so that one link works both on the site and in the repository."""
    return re.sub(r"[^\w -]", "", html.unescape(heading).lower()).replace(" ", separator)


def on_files(files, config):
    published = [file for file in files if is_published(file, config)]
    icon = File("icon.svg", str(DASHBOARD_FILES), config["site_dir"], config["use_directory_urls"])
    return Files([*published, icon])


def is_published(file, config):
    path = Path(file.abs_src_path)
    belongs_to_theme = not path.is_relative_to(config["docs_dir"])
    if belongs_to_theme:
        return True
    return path.suffix in PUBLISHED_SUFFIXES


def on_page_markdown(markdown, page, config, files):
    """Points the links that leave docs at the repository, because the site has only the files below docs."""
    docs = Path(config["docs_dir"]).resolve()
    directory = Path(page.file.abs_src_path).parent

    def rewrite(match):
        is_code_block = match["path"] is None
        if is_code_block:
            return match[0]
        target = (directory / match["path"]).resolve()
        is_on_site = target.is_relative_to(docs) and target.suffix in PUBLISHED_SUFFIXES
        if is_on_site:
            return match[0]
        if not target.exists() or not target.is_relative_to(docs.parent):
            log.warning("%s links to %s, which is not in the repository", page.file.src_path, match["path"])
            return match[0]
        return f"]({config['extra']['repository']}/{target.relative_to(docs.parent).as_posix()}{match['anchor'] or ''})"

    return LINK_OR_CODE_BLOCK.sub(rewrite, markdown)
