#!/usr/bin/env python3
"""Draws the figures of run.py as bars, with a panel for each row: plot.py JSON SVG"""

from __future__ import annotations

import json
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any
from xml.sax.saxutils import escape

from rows import rounded

# Sizes in pixels. Three panels fit the width of a README.
COLUMNS = 3
PANEL_WIDTH = 280
MARGIN = 16
HEAD_HEIGHT = 44
LINE_HEIGHT = 20
# A generous mean for a character of the font, because nothing here can measure text.
CHARACTER_WIDTH = 7
FIGURE_WIDTH = 64
# The image has its own background, because a page may be dark while the browser prefers light.
STYLE = """
text { font: 12px system-ui, sans-serif; fill: #1f2328 }
.title { font-weight: 600 }
.unit { fill: #59636e }
.page { fill: #ffffff }
.ours { fill: #0969da }
.other { fill: #9aa4af }
@media (prefers-color-scheme: dark) {
  text { fill: #e6edf3 }
  .unit { fill: #9198a1 }
  .page { fill: #0d1117 }
  .ours { fill: #4493f8 }
  .other { fill: #59636e }
}
"""


def text(x: float, y: float, content: str, style: str = "label") -> str:
    return f'<text x="{x:.0f}" y="{y:.0f}" class="{style}">{escape(content)}</text>'


def panel(row: dict[str, Any], left: int, top: int) -> Iterator[str]:
    """Bars start at zero, and each panel has its own scale."""
    medians: dict[str, float] = row["medians"]
    better = "higher is better" if row["higher_is_better"] else "lower is better"
    yield text(left, top + 12, row["title"], "title")
    yield text(left, top + 28, ", ".join(filter(None, (row["unit"], better))), "unit")
    name_width = min(CHARACTER_WIDTH * max(map(len, medians)) + 10, PANEL_WIDTH // 2)
    scale = (PANEL_WIDTH - name_width - FIGURE_WIDTH) / (max(medians.values()) or 1)
    for line, (name, median) in enumerate(medians.items()):
        x, y, width = left + name_width, top + 36 + line * LINE_HEIGHT, max(median * scale, 1)
        style = "other" if name in ("Redis", "NATS", "bare") else "ours"
        yield text(left, y + 11, name)
        yield f'<rect x="{x}" y="{y}" width="{width:.1f}" height="14" class="{style}"/>'
        yield text(x + width + 5, y + 11, rounded(median))


def draw(rows: list[dict[str, Any]]) -> str:
    parts: list[str] = []
    top = MARGIN
    for first in range(0, len(rows), COLUMNS):
        band = rows[first : first + COLUMNS]
        for column, row in enumerate(band):
            parts += panel(row, MARGIN + column * PANEL_WIDTH, top)
        top += HEAD_HEIGHT + LINE_HEIGHT * max(len(row["medians"]) for row in band) + MARGIN // 2
    width = 2 * MARGIN + PANEL_WIDTH * min(COLUMNS, len(rows))
    size = f'width="{width}" height="{top}"'
    head = [
        f'<svg xmlns="http://www.w3.org/2000/svg" {size} viewBox="0 0 {width} {top}" role="img">',
        "<title>Cluster Gossip beside Redis and NATS, with one process for each member</title>",
        f"<style>{STYLE}</style>",
        f'<rect {size} rx="6" class="page"/>',
    ]
    return "\n".join([*head, *parts, "</svg>", ""])


def main(arguments: list[str]) -> None:
    if len(arguments) != 2:
        sys.exit("usage: plot.py JSON SVG")
    source, image = map(Path, arguments)
    try:
        rows = json.loads(source.read_text("utf-8"))["rows"]
        compared = [row for row in rows if row["group"] != "languages"]
        if not compared:
            sys.exit(f"{source} has no row that compares systems")
        image.write_text(draw(compared), encoding="utf-8")
    except OSError as error:
        sys.exit(f"{error.filename}: {error.strerror}")
    except (ValueError, KeyError, TypeError) as error:
        sys.exit(f"{source} is no output of run.py --json: {error!r}")


if __name__ == "__main__":
    main(sys.argv[1:])
