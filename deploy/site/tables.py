"""An MkDocs hook that prepares tables for site.css, which shows each row as a list on a phone."""

import itertools
import re

TABLE = re.compile(r"<table>.*?</table>", re.DOTALL)
COLUMN_TITLE = re.compile(r"<th(?: [^>]*)?>(.*?)</th>", re.DOTALL)
TAG = re.compile(r"<[^>]*>")


def on_page_content(content, page, config, files):
    return TABLE.sub(lambda table: prepare(table[0]), content)


def prepare(table):
    titles = [TAG.sub("", title).replace('"', "&quot;") for title in COLUMN_TITLE.findall(table)]
    columns = itertools.cycle(titles)
    labelled = re.sub("<td", lambda _: f'<td data-column="{next(columns)}"', table)
    # GitHub needs a backslash before each | in a cell. Inside backticks, MkDocs would show that backslash.
    return labelled.replace(r"\|", "|")
