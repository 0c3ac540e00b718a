"""What the Python servers of test_deploys.py do for a call."""

import os

NAME, LOG = os.environ["NAME"], os.open("posts", os.O_WRONLY | os.O_APPEND | os.O_CREAT)
ENDPOINT = "http://:8000"
WORK_SECONDS = 0.02


def answer(body):
    """Logs the ID in the body of a POST, and returns the server's name."""
    if body:
        os.write(LOG, f"{body.decode()} {NAME}\n".encode())
    return NAME.encode()
