#!/usr/bin/env python3
"""Compares the Django Channels layer with RedisChannelLayer. See README.md for the method."""

from functools import partial

from backplanes import compare
from channel_layers import measure

if __name__ == "__main__":
    compare("Django Channels beside RedisChannelLayer", 24, partial(measure, mode="ordered"))
