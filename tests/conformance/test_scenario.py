"""The peer of each language passes the scenario, alone and together with the others."""

import contextlib

import pytest

from driver import LANGUAGES, SLOW_PEERS, Peer, play


@pytest.mark.parametrize(
    "language", LANGUAGES + [pytest.param(each, marks=pytest.mark.slow) for each in SLOW_PEERS]
)
def test_one_language(language):
    with Peer(language) as peer:
        play(peer)


@pytest.mark.parametrize(
    "first", [0, *(pytest.param(n, marks=pytest.mark.slow) for n in range(1, len(LANGUAGES)))]
)
def test_all_languages(first):
    """The four nodes of the scenario open in four languages; every language has every part once."""
    with contextlib.ExitStack() as stack:
        play(
            *(
                stack.enter_context(Peer(language))
                for language in LANGUAGES[first:] + LANGUAGES[:first]
            )
        )
