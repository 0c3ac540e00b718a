"""The intended breaks of programs that follow the current release's documentation.

Add a break only if users gain from it. Empty both lists when a new release becomes the current one.
"""

from typing import NamedTuple


class Program(NamedTuple):
    """A test of the release that fails until the changelog's upgrade step is applied."""

    test: str
    # The start of the entry in CHANGELOG.md.
    changelog: str
    # The upgrade step: it replaces `old` with `new` in a file of the release.
    file: str
    old: str
    new: str


class Name(NamedTuple):
    """A name in the release's docs/api.md or settings page that no longer exists."""

    language: str
    name: str
    changelog: str


AGENT_PAGE = "tests/manual/test_agent_page.py::test_blocks_of_the_page_work"
LOOP = "    for family in text_string_to_metric_families(prometheus_text):\n"

PROGRAMS = [
    Program(
        AGENT_PAGE,
        "A member that listens beyond loopback needs a `secret` or an explicit `seal`.",
        "docs/agent.md",
        "tags=role=seed\n",
        "tags=role=seed\nseal=off\n",
    ),
    # The page's second agent takes the port 4712.
    Program(
        AGENT_PAGE,
        "The default `bind` is the first free port of 4711 to 4774",
        "docs/agent.md",
        "bind=:4712\n",
        "bind=:4811\n",
    ),
    Program(
        "tests/manual/test_examples.py::test_example_passes_its_scenario[flags-python]",
        "A reader of a shared value keeps its last good value",
        "tests/manual/test_examples.py",
        '"ture")\n    shows("a", "off")',
        '"ture")\n    shows("a", "on")',
    ),
    # In these two, the recipes work unchanged. The tests rely on the defaults of a plain `Node`.
    Program(
        "tests/manual/test_patterns.py::test_flag_outlives_its_writer",
        'A shared text such as `"false"` is read as the boolean or number that it spells',
        "tests/manual/test_patterns.py",
        '"flags/other", "true"',
        '"flags/other", "ture"',
    ),
    Program(
        "tests/manual/test_opentelemetry.py::test_recipe_exports_every_series[python]",
        "Each Prometheus series has the label `worker`",
        "tests/manual/test_opentelemetry.py",
        LOOP,
        LOOP + '        for sample in family.samples:\n            del sample.labels["worker"]\n',
    ),
]

NAMES = [Name("any", "RecoverPanics", "`RecoverPanics` is removed")]
