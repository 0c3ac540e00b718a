"""Gives a lifespan to an ASGI application that has none."""

from typing import Any

import cluster


def with_node(app: Any) -> Any:
    async def wrapped(scope: Any, receive: Any, send: Any) -> None:
        if scope["type"] == "http" and not cluster.node.is_synced:
            headers = [(b"retry-after", b"1")]
            await send({"type": "http.response.start", "status": 503, "headers": headers})
            await send({"type": "http.response.body"})
            return
        if scope["type"] != "lifespan":
            await app(scope, receive, send)
            return
        # These calls may block: no request runs before the startup or after the shutdown.
        await receive()
        try:
            cluster.join()
        except Exception as error:
            # A server takes an exception for "no lifespan", and would serve without a node.
            await send({"type": "lifespan.startup.failed", "message": str(error)})
            raise
        await send({"type": "lifespan.startup.complete"})
        await receive()
        cluster.leave()
        await send({"type": "lifespan.shutdown.complete"})

    return wrapped
