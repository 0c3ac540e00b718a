"""The messages between python-socketio servers.

A message is JSON, in which python-socketio has encoded binary attachments as base64. If that
exceeds the size limit, the message is ``NUL JSON NUL BYTES`` instead, and the JSON has each
attachment's length.
"""

from __future__ import annotations

import base64
from typing import Any

#: The library's limit for one message, in bytes.
_MESSAGE_MAX = 4 << 20
_SEPARATOR = b"\0"


def encode(json: Any, message: dict[str, Any]) -> bytes:
    text = _dump(json, message)
    if len(text) <= _MESSAGE_MAX or not message.get("binary"):
        return text
    attachments = [base64.b64decode(attachment) for attachment in message["data"][1:]]
    head = _dump(json, {**message, "data": [message["data"][0], *map(len, attachments)]})
    return b"".join([_SEPARATOR, head, _SEPARATOR, *attachments])


def decode(json: Any, value: object) -> dict[str, Any]:
    """Raises ValueError, TypeError, LookupError or RecursionError if the value is malformed."""
    if not (isinstance(value, bytes) and value.startswith(_SEPARATOR)):
        return _load(json, value)
    head_end = value.index(_SEPARATOR, 1)
    message = _load(json, value[1:head_end])
    offset = head_end + 1
    for index, length in enumerate(message["data"][1:], 1):
        if not 0 <= length <= len(value) - offset:
            raise ValueError("a binary attachment is truncated")
        message["data"][index] = base64.b64encode(value[offset : offset + length]).decode()
        offset += length
    return message


def _dump(json: Any, message: dict[str, Any]) -> bytes:
    text = json.dumps(message)
    return text.encode() if isinstance(text, str) else bytes(text)


def _load(json: Any, text: object) -> dict[str, Any]:
    message = json.loads(text)
    if not isinstance(message, dict) or "method" not in message:
        raise ValueError("not a Socket.IO message")
    return message
