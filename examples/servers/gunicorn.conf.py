"""gunicorn reads this file from the current folder."""


def post_worker_init(worker: object) -> None:
    # Imported here, so that SIGHUP loads new code, and gevent has patched the worker.
    import cluster

    cluster.join()


def worker_exit(server: object, worker: object) -> None:
    import cluster

    cluster.leave()
