"""The code that a page shows between example markers equals its source in examples/."""

import pytest
from support.checkout import ROOT

from tools.docs import examples

PAGE = ROOT / "docs" / "page.md"
START = "<!-- example: flags -->\n"
END = "<!-- end example -->\n"


def test_pages_show_the_current_sources() -> None:
    assert not list(examples.stale_pages()), "edit the source, and run tools/docs/examples.py"


def test_refresh_replaces_edited_code_and_keeps_the_prose() -> None:
    text = examples.refresh(f"above\n{START}edited\n{END}below\n", PAGE)
    assert text.startswith(f"above\n{START}") and text.endswith(f"{END}below\n")
    assert "edited" not in text
    assert (ROOT / "examples/basics/python/flags.py").read_text() in text
    assert "[Go](../examples/basics/go/flags/main.go)" in text


@pytest.mark.parametrize("text", [START, END, f"{START}prose\n{START}{END}"])
def test_refresh_rejects_unpaired_markers(text: str) -> None:
    with pytest.raises(ValueError, match="needs an"):
        examples.refresh(text, PAGE)


def test_tabs_show_each_language_with_the_files_that_it_includes() -> None:
    text = examples.with_tabs(START + END)
    assert text.count("data-language=") == len(examples.LANGUAGES)
    for name in ("csharp/Flags.cs", "c/flags.c", "c/service.h"):
        assert (ROOT / "examples/basics" / name).read_text() in text
