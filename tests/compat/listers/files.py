"""Facts in the golden files and in the schemas of protobuf."""

import hashlib
import re

from checkout import ROOT


def golden():
    """A list of vectors may get more lines. Any other file keeps its bytes."""
    for path in (ROOT / "tests/golden").rglob("*.*"):
        name, content = path.relative_to(ROOT), path.read_bytes()
        if path.suffix == ".txt":
            yield from (f"{name} has: {line}" for line in content.decode().splitlines() if line)
            continue
        if path.suffix == ".hex":
            content = bytes.fromhex(re.sub("#.*", "", content.decode()))
        yield f"{name} has SHA-256 {hashlib.sha256(content).hexdigest()}"


def proto():
    for path in (ROOT / "proto").glob("*.proto"):
        scope = [path.name]
        text = re.sub("//.*", "", path.read_text())
        for words, end in re.findall(r"([^{};]*)([{};])", text):
            words = " ".join(words.split())
            if end == "}":
                scope.pop()
            elif end == "{":
                scope.append(words)
            elif words and not words.startswith("import"):
                yield ": ".join([*scope, words])
