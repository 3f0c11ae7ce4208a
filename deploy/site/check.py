"""MkDocs hooks that fail the build for a broken link, a page without a menu entry, or a file that is loaded from another host."""

import logging
from html.parser import HTMLParser
from pathlib import Path
from urllib.parse import unquote, urlsplit

log = logging.getLogger("mkdocs.site")  # A warning fails the build, because mkdocs.yml sets strict.


class Page(HTMLParser):
    """The anchors and addresses in one rendered page."""

    def __init__(self, path):
        super().__init__()
        self.anchors = set()
        self.links = []  # These are followed only if the reader clicks them.
        self.loaded = []
        self.feed(path.read_text(encoding="utf-8"))

    def handle_starttag(self, tag, attrs):
        attributes = dict(attrs)
        if "id" in attributes:
            self.anchors.add(attributes["id"])
        address = attributes.get("href") or attributes.get("src")
        if not address:
            return
        if tag == "a" or attributes.get("rel") == "canonical":
            self.links.append(urlsplit(address))
        else:
            self.loaded.append(urlsplit(address))


def on_nav(nav, config, files):
    listed = {page.file.src_path for page in nav.pages}
    for file in files.documentation_pages():
        if file.src_path not in listed:
            log.warning("%s has no menu entry: add it to nav in %s", file.src_path, config["config_file_path"])
    return nav


def on_post_build(config):
    """Checks the rendered pages, because MkDocs itself accepts a link to a heading that does not exist."""
    site = Path(config["site_dir"]).resolve()
    # 404.html is left out. It is shown at any depth, so its addresses begin with the path at which the site is published.
    pages = {path: Page(path) for path in site.rglob("*.html") if path.name != "404.html"}
    for path, page in pages.items():
        name = path.relative_to(site)
        for address in page.loaded:
            if address.netloc:
                log.warning("%s loads %s from another host: put the file into docs", name, address.geturl())
        for address in page.links + page.loaded:
            is_on_site = not address.scheme and not address.netloc
            if is_on_site and not exists(address, path, pages):
                log.warning("%s links to %s, which does not exist", name, address.geturl())


def exists(address, linking_page, pages):
    target = (linking_page.parent / unquote(address.path)).resolve() if address.path else linking_page
    if address.fragment and target in pages:
        return unquote(address.fragment) in pages[target].anchors
    return target.exists()
