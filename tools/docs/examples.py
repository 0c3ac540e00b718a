#!/usr/bin/env python3
"""Copies the example programs into the pages that show them.

A page shows an example between two marker lines:

    <!-- example: flags -->
    <!-- end example -->

This script fills in the Python program and links to the other languages, which is what GitHub
shows. The documentation site has a tab for each language instead. With a language in the marker, as
in `<!-- example: flags go -->`, both show only that language.
"""

from __future__ import annotations

import os
import re
import subprocess
from pathlib import Path
from typing import NamedTuple

ROOT = Path(__file__).resolve().parents[2]
EXAMPLES = ROOT / "examples"
MARKER = re.compile(r"^<!-- (example|end example)\b", re.MULTILINE)
BLOCK = re.compile(
    r"^(?P<start><!-- example: (?P<name>\w+)(?: (?P<language>\w+))? -->)\n"
    r".*?^(?P<end><!-- end example -->)$",
    re.MULTILINE | re.DOTALL,
)


class Language(NamedTuple):
    title: str
    fence: str
    #: The path of a program in examples/basics.
    basic: str
    #: The path of the program in examples/cron.
    cron: str
    #: A file that the programs in examples/basics include.
    helper: str = ""


LANGUAGES = {
    "python": Language("Python", "python", "python/{name}.py", "blocking.py"),
    "node": Language("Node.js", "js", "node/{name}.mjs", "cron.mjs"),
    "go": Language("Go", "go", "go/{name}/main.go", "go/main.go"),
    "csharp": Language("C#", "csharp", "csharp/{Name}.cs", "Cron.cs"),
    "rust": Language("Rust", "rust", "rust/{name}.rs", "cron.rs", "service.rs"),
    "cpp": Language("C++", "cpp", "cpp/{name}.cpp", "cron.cpp", "service.hpp"),
    "c": Language("C", "c", "c/{name}.c", "cron.c", "service.h"),
}
# The programs of the examples that only some languages have.
PARTIAL = {
    "heartbeat": {"python": "heartbeat.py", "go": "go/main.go", "csharp": "Heartbeat.cs"},
    "opentelemetry": {"python": "telemetry.py", "node": "telemetry.mjs", "go": "go/main.go"},
}


def sources(name: str, key: str) -> list[Path]:
    """Returns the program of an example in one language, followed by any file that it includes."""
    language = LANGUAGES[key]
    if name == "cron":
        return [EXAMPLES / name / language.cron]
    if name in PARTIAL:
        return [EXAMPLES / name / PARTIAL[name][key]]
    program = EXAMPLES / "basics" / language.basic.format(name=name, Name=name.title())
    return [program, program.with_name(language.helper)] if language.helper else [program]


def code_block(key: str, path: Path) -> str:
    return f"```{LANGUAGES[key].fence} file={path.name}\n{path.read_text(encoding='utf-8')}```\n"


def listing(name: str, key: str) -> str:
    files = sources(name, key)
    text = code_block(key, files[0])
    for helper in files[1:]:
        summary = f"<code>{helper.name}</code> opens the node and handles signals"
        text += f"\n<details><summary>{summary}</summary>\n\n"
        text += f"{code_block(key, helper)}\n</details>\n"
    return text


def links(name: str, page: Path) -> str:
    def link(title: str, path: Path) -> str:
        return f"[{title}]({Path(os.path.relpath(path, page.parent)).as_posix()})"

    others = [key for key in LANGUAGES if key != "python"]
    items = ",\n".join(link(LANGUAGES[key].title, sources(name, key)[0]) for key in others)
    return f"Other languages: {items}.\n"


def refresh(text: str, page: Path) -> str:
    """Returns the text of a page with the current programs between its markers."""
    # Without this check, a missing end marker would delete the text up to the next example.
    if MARKER.findall(text) != ["example", "end example"] * len(BLOCK.findall(text)):
        raise ValueError(f"{page}: each <!-- example: NAME --> needs an <!-- end example -->")

    def fill(block: re.Match[str]) -> str:
        body = listing(block["name"], block["language"] or "python")
        if not block["language"]:
            body += f"\n{links(block['name'], page)}"
        return f"{block['start']}\n{body}{block['end']}"

    return BLOCK.sub(fill, text)


def with_tabs(text: str) -> str:
    """Returns the text of a page with one panel per language, for docs/site/tabs.js."""

    def fill(block: re.Match[str]) -> str:
        if block["language"]:
            return listing(block["name"], block["language"])
        panels = "".join(
            f'<div data-language="{language.title}">\n\n{listing(block["name"], key)}\n</div>\n'
            for key, language in LANGUAGES.items()
        )
        return f'<div class="language-tabs">\n{panels}</div>\n'

    return BLOCK.sub(fill, text)


def stale_pages() -> dict[Path, str]:
    """Returns the new text of each page that differs from its sources."""
    command = ["git", "ls-files", "--cached", "--others", "--exclude-standard", "*.md"]
    names = subprocess.check_output(command, cwd=ROOT, text=True).splitlines()
    stale = {}
    for page in filter(Path.is_file, map(ROOT.joinpath, names)):
        text = page.read_text(encoding="utf-8")
        if (current := refresh(text, page)) != text:
            stale[page] = current
    return stale


def main() -> None:
    for page, text in stale_pages().items():
        page.write_text(text, encoding="utf-8")
        print("updated", page.relative_to(ROOT))


if __name__ == "__main__":
    main()
