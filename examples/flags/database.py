"""The source of truth for prices. SQLite stands in for the database that all replicas share."""

from __future__ import annotations

import asyncio
import os
import sqlite3
from contextlib import closing
from typing import Any

PATH = os.getenv("DATABASE", "prices.db")


async def _query(sql: str, *parameters: object) -> Any:
    def first_row() -> Any:
        with closing(sqlite3.connect(PATH, timeout=30)) as connection, connection:
            return connection.execute(sql, parameters).fetchone()

    return await asyncio.to_thread(first_row)


async def create_tables() -> None:
    await _query("CREATE TABLE IF NOT EXISTS prices (product TEXT PRIMARY KEY, cents INTEGER)")
    await _query("CREATE TABLE IF NOT EXISTS reports (taken_at, worker, term, average_cents)")
    await _query("CREATE INDEX IF NOT EXISTS reports_by_term ON reports (term)")


async def is_up() -> bool:
    return await _query("SELECT count(*) FROM prices") is not None


async def load_price(product: str) -> int | None:
    row = await _query("SELECT cents FROM prices WHERE product = ?", product)
    return row[0] if row else None


async def store_price(product: str, cents: int) -> None:
    await _query("REPLACE INTO prices VALUES (?, ?)", product, cents)


async def store_report(taken_at: float, worker: str, term: int) -> bool:
    """Returns False if a newer leader has already written: the term is the fencing token."""
    sql = """
        INSERT INTO reports SELECT ?, ?, ?, (SELECT avg(cents) FROM prices)
        WHERE NOT EXISTS (SELECT 1 FROM reports WHERE term > ?) RETURNING 1
    """
    return await _query(sql, taken_at, worker, term, term) is not None


async def load_report() -> dict[str, Any] | None:
    row = await _query("SELECT * FROM reports ORDER BY rowid DESC LIMIT 1")
    return dict(zip(("taken_at", "worker", "term", "average_cents"), row)) if row else None
