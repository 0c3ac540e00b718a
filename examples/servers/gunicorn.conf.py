"""gunicorn reads this file from the current folder."""

from typing import Any


def post_worker_init(worker: Any) -> None:
    # Imported here, so that SIGHUP loads new code, and gevent has patched the worker.
    import cluster

    cluster.join()
    app = worker.wsgi

    def when_synced(environ: Any, start_response: Any) -> Any:
        if cluster.node.is_synced:
            return app(environ, start_response)
        start_response("503 Service Unavailable", [("Retry-After", "1")])
        return []

    worker.wsgi = when_synced


def worker_exit(server: object, worker: object) -> None:
    import cluster

    cluster.leave()
