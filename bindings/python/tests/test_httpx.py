"""The retry rules of both httpx transports, against servers that fail in each way."""

import asyncio
import contextlib
import itertools
import socket
import socketserver
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from http.server import BaseHTTPRequestHandler

import pytest
from cluster_gossip.testing import Cluster
from conftest import PATIENCE, until

httpx = pytest.importorskip("httpx")
from cluster_gossip.httpx import AsyncGossipTransport, GossipTransport


def ok(text):
    return f"HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: {len(text)}\r\n\r\n{text}"


def echo(request):
    return ok(f"{request.command} {request.path} {request.body}")


def hang_up(request):
    return ""


class Handler(BaseHTTPRequestHandler):
    def answer(self):
        self.body = self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()
        self.server.calls.append(self.command)
        with contextlib.suppress(OSError):
            self.wfile.write(self.server.reply(self).encode())

    do_GET = do_PUT = do_POST = answer


class Fleet:
    """A service whose first endpoint is tried first."""

    def __init__(self, stack, is_async):
        self.stack, self.is_async = stack, is_async

    def serve(self, reply):
        server = socketserver.ThreadingTCPServer(("127.0.0.1", 0), Handler)
        server.reply, server.calls, server.daemon_threads = reply, [], True
        server.url = f"http://127.0.0.1:{server.server_address[1]}"
        threading.Thread(target=server.serve_forever, args=[0.01]).start()
        self.stack.callback(server.server_close)
        self.stack.callback(server.shutdown)
        return server

    def refusing(self, *, is_silent=False):
        """An endpoint that refuses connections, or ignores them because its backlog is full."""
        port = self.stack.enter_context(socket.socket())
        port.bind(("127.0.0.1", 0))
        if is_silent:
            port.listen(0)
            self.stack.enter_context(socket.create_connection(port.getsockname()))
        return f"http://127.0.0.1:{port.getsockname()[1]}"

    def start(self, *endpoints):
        self.cluster = self.stack.enter_context(Cluster(len(endpoints) + 1))
        for node, endpoint in zip(self.cluster, endpoints, strict=False):
            node.register_service("web", endpoint, probe=False)
        web = self.cluster[-1].service("web")
        until("all are published", lambda: len(web.endpoints()) == len(endpoints))
        keys = map(str, itertools.count())
        self.key = next(key for key in keys if web.pick(key=key) == endpoints[0])

    def call(self, method, url="http://web/", *, chunks=None, timeout=None, **options):
        node = self.cluster[-1]
        settings = {"follow_redirects": True, "timeout": timeout or httpx.Timeout(2 * PATIENCE)}
        options["extensions"] = {"pick": {"key": self.key}}
        if chunks:
            options["headers"] = {"Content-Length": str(sum(map(len, chunks)))}

        async def generate():
            for chunk in chunks:
                yield chunk

        async def call_async():
            transport = AsyncGossipTransport(node)
            async with httpx.AsyncClient(transport=transport, **settings) as client:
                return await client.request(method, url, **options)

        if chunks:
            options["content"] = generate() if self.is_async else iter(chunks)
        if self.is_async:
            return asyncio.run(call_async()).text
        with httpx.Client(transport=GossipTransport(node), **settings) as client:
            return client.request(method, url, **options).text


@pytest.fixture(params=["sync", "async"])
def fleet(request):
    with contextlib.ExitStack() as stack:
        yield Fleet(stack, request.param == "async")


def test_url_is_joined_with_the_endpoint_and_ordinary_urls_pass_through(fleet):
    web = fleet.serve(lambda request: ok(f"http://{request.headers['Host']}{request.path}"))
    fleet.start(web.url + "/v1/")
    assert fleet.call("GET", "http://web/a%2Fb?c=%26") == web.url + "/v1/a%2Fb?c=%26"
    assert fleet.call("GET", web.url + "/direct") == web.url + "/direct"
    with pytest.raises(httpx.ConnectError, match='"missing" has no endpoint'):
        fleet.call("GET", "http://missing/")


def test_dotted_host_is_a_service_only_if_it_has_an_endpoint(node, monkeypatch):
    monkeypatch.setattr(
        httpx.HTTPTransport, "handle_request", lambda _, it: httpx.Response(200, text=str(it.url))
    )
    node.set("service:orders.v2", "http://127.0.0.1:1")
    with httpx.Client(transport=GossipTransport(node)) as client:
        assert client.get("http://orders.v2/a").text == "http://127.0.0.1:1/a"
        assert client.get("https://shop.example/a").text == "https://shop.example/a"
    assert "shop.example" not in node.metrics_text()


def test_every_request_moves_on_from_a_refused_connection(fleet):
    fleet.start(fleet.refusing(), fleet.serve(echo).url.removeprefix("http://"))
    assert fleet.call("POST", content="fixed") == "POST / fixed"
    assert fleet.call("POST", chunks=[b"stream", b"ed"]) == "POST / streamed"


@pytest.mark.skipif(sys.platform != "linux", reason="other systems refuse when the backlog is full")
def test_connect_time_is_bounded(fleet):
    fleet.start(fleet.refusing(is_silent=True), fleet.serve(echo).url)
    with ThreadPoolExecutor() as pool:
        assert pool.submit(fleet.call, "POST").result(PATIENCE) == "POST / "


def test_only_idempotent_requests_are_sent_again(fleet):
    crashing, web = fleet.serve(hang_up), fleet.serve(echo)
    fleet.start(crashing.url, web.url)
    assert fleet.call("PUT", content="fixed") == "PUT / fixed"
    with pytest.raises(httpx.RemoteProtocolError):
        fleet.call("POST", content="fixed")
    with pytest.raises(httpx.RemoteProtocolError):
        fleet.call("PUT", chunks=[b"streamed"])
    assert (crashing.calls, web.calls) == (["PUT", "POST", "PUT"], ["PUT"])


@pytest.mark.parametrize("size", [1, 4])
def test_request_is_sent_at_most_three_times(fleet, size):
    servers = [fleet.serve(hang_up) for _ in range(size)]
    fleet.start(*(server.url for server in servers))
    with pytest.raises(httpx.RemoteProtocolError):
        fleet.call("GET")
    assert sum(len(server.calls) for server in servers) == 3


@pytest.mark.parametrize("reply", ["HTTP/1.1 2", "HTTP/1.1 303 Moved\r\nLocation: {}\r\n\r\n"])
def test_request_is_not_retried_after_a_reply_or_a_redirect(fleet, reply):
    web, target = fleet.serve(echo), fleet.refusing()
    fleet.start(fleet.serve(lambda _: reply.format(target)).url, web.url)
    with pytest.raises(httpx.TransportError):
        fleet.call("GET")
    assert web.calls == []


def test_https_request_never_becomes_plaintext(fleet):
    web = fleet.serve(echo)
    fleet.start(web.url)
    with pytest.raises(httpx.ConnectError, match="cannot serve an https request"):
        fleet.call("GET", "https://web/")
    assert web.calls == []


def test_read_timeout_of_the_caller_still_applies(fleet):
    release = threading.Event()
    fleet.stack.callback(release.set)
    fleet.start(fleet.serve(lambda _: release.wait(PATIENCE) and ok("late")).url)
    for method in ["GET", "POST"]:
        with pytest.raises(httpx.ReadTimeout):
            fleet.call(method, timeout=httpx.Timeout(PATIENCE, read=0.3))


def test_only_idempotent_requests_move_when_their_member_is_declared_dead(fleet):
    release = threading.Event()
    slow = fleet.serve(lambda _: release.wait(2 * PATIENCE) and ok("slow"))
    fleet.start(slow.url, fleet.serve(echo).url)
    pool = fleet.stack.enter_context(ThreadPoolExecutor())
    fleet.stack.callback(release.set)
    get, post = pool.submit(fleet.call, "GET"), pool.submit(fleet.call, "POST")
    until("both have arrived", lambda: len(slow.calls) == 2)
    fleet.cluster.partition([fleet.cluster[0]])
    assert get.result(PATIENCE) == "GET / "
    release.set()
    assert post.result(PATIENCE) == "slow"
