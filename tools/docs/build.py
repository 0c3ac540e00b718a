#!/usr/bin/env python3
"""Builds the documentation site in build/docs/site, and checks its links.

The pages are those of docs/site/SUMMARY.md. The tool of each language makes its reference. The site
needs neither a network nor a server.
"""

from __future__ import annotations

import os
import posixpath
import re
import shutil
import subprocess
from pathlib import Path

from examples import with_tabs

ROOT = Path(__file__).resolve().parents[2]
WORK = ROOT / "build" / "docs"
PAGES = WORK / "pages"
SITE = WORK / "site"
REFERENCE = SITE / "reference"
# For links to files that are no pages.
SOURCES = "https://github.com/cluster-gossip/cluster-gossip/blob/main"
LINK = re.compile(r"(?<=\]\()(?!\w+:)([^)#\s]+)")

REFERENCES = """
- [C](../../reference/c/cluster__gossip_8h.html)
- [C++](../../reference/cpp/annotated.html)
- [Python](../../reference/python/index.html)
- [Go](../../reference/go.md)
- [C#](../../reference/csharp/annotated.html)
- [Rust](../../reference/rust/cluster_gossip/index.html)
"""

DOXYGEN = """
QUIET = YES
WARN_LOGFILE = /dev/null
GENERATE_LATEX = NO
GENERATE_TREEVIEW = YES
HTML_COLORSTYLE = AUTO_LIGHT
HTML_OUTPUT = .
JAVADOC_AUTOBRIEF = YES
SHOW_INCLUDE_FILES = NO
"""


def run(*command: str | Path, **options: object) -> str:
    """Runs a command and returns its output. Ends the program if it fails."""
    words = [str(word) for word in command]
    print("$", " ".join(words), flush=True)
    done = subprocess.run(words, cwd=ROOT, stdout=subprocess.PIPE, encoding="utf-8", **options)
    if done.returncode:
        raise SystemExit(f"{done.stdout}{words[0]} ended with status {done.returncode}")
    return done.stdout


def with_site_links(text: str, page: str, pages: set[str]) -> str:
    """Keeps readers on the site where a NuGet README links to a page by its repository URL."""

    def relative(link: re.Match[str]) -> str:
        if link[1] not in pages:
            return link[0]
        target = posixpath.relpath(link[1], posixpath.dirname(page) or ".")
        return re.sub(r"README\.md$", "index.md", target)

    return re.sub(rf"{re.escape(SOURCES)}/([^)#\s]+)", relative, text)


def copy_pages() -> None:
    """Copies the pages, and the pictures and files in docs/ to which they link."""
    # Its links are relative to docs/site, those of mdBook to the root.
    summary = LINK.sub(
        lambda link: posixpath.normpath(f"docs/site/{link[0]}"),
        (ROOT / "docs" / "site" / "SUMMARY.md").read_text(),
    )
    decisions = ""
    for path in sorted((ROOT / "docs" / "adr").glob("0*.md")):
        title = path.read_text().partition("\n")[0].partition(": ")[2]
        decisions += f"  - [{title}](docs/adr/{path.name})\n"
    summary = summary.replace("(docs/adr/README.md)\n", f"(docs/adr/README.md)\n{decisions}")
    names = set(LINK.findall(summary))
    written = set(run("git", "ls-files", "docs/*.md").split()) - {"docs/site/SUMMARY.md"}
    if missing := written - names:
        raise SystemExit(f"docs/site/SUMMARY.md lacks {', '.join(sorted(missing))}")
    PAGES.mkdir(parents=True)
    references = "(docs/site/references.md)\n"
    summary = summary.replace(references, f"{references}  - [Go](reference/go.md)\n")
    (PAGES / "SUMMARY.md").write_text(summary)
    for name in sorted(names):
        page = PAGES / name
        page.parent.mkdir(parents=True, exist_ok=True)

        def point(link: re.Match) -> str:
            """Points links to files that are no pages to the repository."""
            target = (ROOT / name).parent.joinpath(link[0]).resolve()
            if not target.exists() or not target.is_relative_to(ROOT):
                return link[0]
            found = target.relative_to(ROOT).as_posix()
            if found in names:
                # mdBook renames these pages, but not the links to them.
                return re.sub(r"README\.md$", "index.md", link[0])
            if found.startswith("docs/") and target.is_file():
                return link[0]
            return f"{SOURCES}/{found}"

        text = LINK.sub(point, (ROOT / name).read_text())
        page.write_text(with_tabs(with_site_links(text, name, names)))
    with open(PAGES / "docs" / "site" / "references.md", "a") as page:
        page.write(REFERENCES)
    for name in run("git", "ls-files", "docs").split():
        if not name.endswith(".md") and not name.startswith("docs/site/"):
            (PAGES / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(ROOT / name, PAGES / name)


def build_pages() -> None:
    go = run("go", "run", "tools/docs/go_reference.go", "bindings/go")
    (PAGES / "reference").mkdir()
    (PAGES / "reference" / "go.md").write_text(go)
    for name in ("book.toml", "tabs.css", "tabs.js"):
        shutil.copy(ROOT / "docs" / "site" / name, WORK)
    run("mdbook-mermaid", "install", WORK)
    # Its script looks for the theme buttons by the IDs that they have in mdBook 0.4.
    script = WORK / "mermaid-init.js"
    script.write_text(
        re.sub(r"ById\((?=\w+Theme\))", 'ById("mdbook-theme-" + ', script.read_text())
    )
    run("mdbook", "build", WORK, "--dest-dir", SITE)


def doxygen(name: str, settings: str) -> None:
    to = REFERENCE / name
    to.mkdir(parents=True)
    run("doxygen", "-", input=f"{DOXYGEN}\nOUTPUT_DIRECTORY = {to}\n{settings}")


def build_references() -> None:
    # The header has `//` comments, because it is C for people first.
    comments = r"sed -E 's,^( *)// ,\1/// ,; s,^/\* Cluster,/** @file\n * Cluster,'"
    doxygen(
        "c",
        f"""
        PROJECT_NAME = "Cluster Gossip for C"
        INPUT = include/cluster_gossip.h
        INPUT_FILTER = "{comments}"
        OPTIMIZE_OUTPUT_FOR_C = YES
        EXTRACT_ALL = YES
        """,
    )
    doxygen(
        "cpp",
        """
        PROJECT_NAME = "Cluster Gossip for C++"
        INPUT = bindings/cpp
        FILE_PATTERNS = *.hpp
        RECURSIVE = YES
        EXCLUDE_SYMBOLS = *::detail
        MACRO_EXPANSION = YES
        INLINE_INHERITED_MEMB = YES
        """,
    )
    doxygen(
        "csharp",
        """
        PROJECT_NAME = "Cluster Gossip for C#"
        INPUT = bindings/csharp/ClusterGossip bindings/csharp/ClusterGossip.Protobuf \\
            bindings/csharp/ClusterGossip.Extensions.Hosting \\
            bindings/csharp/ClusterGossip.SignalR \\
            bindings/csharp/ClusterGossip.ProtoActor \\
            bindings/csharp/ClusterGossip.ProtoActor.Provider
        FILE_PATTERNS = *.cs
        RECURSIVE = YES
        EXCLUDE_PATTERNS = */obj/* */bin/* */Interop/* */Messages/*
        OPTIMIZE_OUTPUT_JAVA = YES
        """,
    )
    library = ROOT / "target" / "release" / "libcluster_gossip.so.1"
    environment = {**os.environ, "CLUSTER_GOSSIP_LIBRARY": str(library)}
    # pdoc warns of types that only type checkers import.
    environment["PYTHONWARNINGS"] = "ignore"
    environment["PYTHONPATH"] = str(ROOT / "bindings" / "python" / "src")
    pdoc = ROOT / "build" / "venv-docs" / "bin" / "pdoc"
    templates = ("--template-directory", ROOT / "docs" / "site" / "pdoc")
    output = ("--output-directory", REFERENCE / "python")
    run(pdoc, "cluster_gossip", *templates, *output, env=environment)
    shutil.rmtree(ROOT / "target" / "doc", ignore_errors=True)
    run("cargo", "doc", "--locked", "--no-deps", "--package", "cluster-gossip", "--lib")
    shutil.copytree(ROOT / "target" / "doc", REFERENCE / "rust")


def check_links() -> None:
    """Checks links between pages, and to headings. Links to other sites need a network."""
    # The references that other tools have made are theirs.
    others = ("--exclude-path", "site/reference/[a-z]+/")
    options = ("--offline", "--no-progress", "--include-fragments", "--root-dir", SITE)
    run("lychee", *options, *others, SITE)


def main() -> None:
    os.environ["PATH"] = f"{ROOT}/build/docs-tools/bin:{os.environ['PATH']}"
    shutil.rmtree(WORK, ignore_errors=True)
    copy_pages()
    build_pages()
    build_references()
    check_links()
    print(f"The site is in {SITE}/index.html")


if __name__ == "__main__":
    main()
