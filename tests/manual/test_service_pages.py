"""The services of the README and of the discovery guide run in uvicorn as the pages say."""

import contextlib
import json
import signal
import urllib.request

import pytest
from support.checkout import ROOT
from support.ports import free_ports
from support.waiting import until
from terminals import Desk

pytestmark = pytest.mark.slow


@pytest.fixture
def desk(tmp_path):
    with contextlib.closing(Desk(tmp_path)) as opened:
        opened.move_default_ports()
        opened.env["PYTHONPATH"] = str(ROOT / "bindings/python/src")
        yield opened


def serve(desk, page, module):
    """Returns the server's terminal and URL."""
    port = free_ports()
    code = desk.open(page).blocks[f"{module}.py"]
    (desk.folder / f"{module}.py").write_text(code.replace("8000", str(port)))
    # Otherwise uvicorn replaces a worker that starts slowly on a busy machine.
    uvicorn = f"{ROOT}/build/venv-servers/bin/uvicorn --timeout-worker-healthcheck 600"
    terminal = desk.start(f"exec {uvicorn} --port {port} --workers 2 {module}:app")
    return terminal, f"http://127.0.0.1:{port}"


def test_readme_service_reads_the_flag_and_finds_itself(desk):
    server, url = serve(desk, "README.md", "service")

    def answers(is_on):
        with contextlib.suppress(OSError), urllib.request.urlopen(url) as response:
            return json.load(response) == {"checkout": is_on, "peer": url}
        return False

    until("the service answers", lambda: answers(False))
    desk.start(desk.open("README.md").blocks["flag"]).ends()
    until("the flag is on", lambda: answers(True))
    server.process.send_signal(signal.SIGTERM)
    server.ends()


def test_client_of_the_guide_finds_the_server(desk):
    _, url = serve(desk, "docs/services.md", "orders")

    def finds_it():
        client = desk.start("venv/bin/python client.py")
        client.reader.join()
        return url.encode() in client.output

    until("the client prints the URL", finds_it)
