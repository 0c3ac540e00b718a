"""A stored settings file opens whole, unless it is unsafe. Then the error names the line to change.

Each file is opened with its own addresses and ports, so the tests need network namespaces.
"""

import json
import shutil

import pytest
import stored
from lab import UnavailableError
from test_stored import files

# The stored settings files that are refused as unsafe: the text that the refusal must contain, the
# line to delete, and the line to add.
REFUSED = {
    "settings-level-1.conf": ("line 2: defaults", "defaults=1", ""),
    "settings-plaintext.conf": ("seal=off", "", "seal=off"),
    "settings-seeds.conf": ("seal=off", "", "seal=off"),
    "settings-keys-file.conf": ("seal=require", "", "seal=require"),
    "settings-empty-secret.conf": ("secret is", "secret=", ""),
    "settings-unnamed.conf": ("cluster=default", "", "cluster=default"),
}


@files("stored/settings-*.conf")
def test_settings_file_opens_whole_as_it_is_or_with_the_named_change(path, tmp_path):
    wanted = json.loads(path.with_name("settings-files.json").read_text())[path.name]
    copy = shutil.copytree(path.parent, tmp_path / "stored") / path.name
    try:
        found = stored.open_file(copy, wanted)
    except UnavailableError as error:
        pytest.skip(str(error))
    if path.name in REFUSED:
        advice, deleted, added = REFUSED[path.name]
        assert isinstance(found, str), "the file is no longer refused"
        assert advice in found
        lines = [line for line in path.read_text().splitlines() if line != deleted]
        copy.write_text("\n".join([*lines, added]))
        wanted.pop(deleted.partition("=")[0], None)
        found = stored.open_file(copy, wanted)
    assert found == wanted
