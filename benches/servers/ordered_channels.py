#!/usr/bin/env python3
"""Compares the Django Channels layer's ordered sends with RedisChannelLayer. See README.md."""

from functools import partial

from backplanes import compare
from channel_layers import measure

if __name__ == "__main__":
    compare("Django Channels with ordered sends", 24, partial(measure, mode="ordered"))
