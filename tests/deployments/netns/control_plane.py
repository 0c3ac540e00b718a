"""A real Kubernetes control plane and CoreDNS, in the namespace of a lab's switch."""

from __future__ import annotations

import contextlib
import http.client
import json
import secrets
import ssl
import subprocess
from typing import Any

from lab import Process
from netns.containers import GATEWAY, Site
from netns.kubelet import DOMAIN, RESOLVER
from support.checkout import ROOT
from support.waiting import LIMIT_SECONDS, until

TOOLS = ROOT / "build" / "kubernetes" / "bin"
API_PORT = 6443
TTL_SECONDS = 5
# The node lifecycle controller is missing, because no kubelet sends heartbeats.
CONTROLLERS = (
    "deployment,replicaset,statefulset,endpoint,endpointslice,podgc,garbagecollector,"
    "serviceaccount,persistentvolume-binder"
)
REPLICA = """.:{port} {{
    bind 127.0.0.1
    kubernetes cluster.local {{
        kubeconfig {kubeconfig} lab
        ttl {ttl}
    }}
    cache 30
}}
"""
# Stands in for kube-proxy, which sends each query to a random replica.
BALANCER = """.:53 {{
    bind {address}
    forward . {replicas}
}}
"""
REPLICA_PORT = 5300
# Each replica reaches the API server at an address of its own, so that it can be cut off alone.
API_ADDRESSES = ["127.0.0.2", "127.0.0.3"]
CUT = """table ip stale {{
    chain out {{
        type filter hook output priority 0;
        ip daddr {address} drop
    }}
}}
"""


class ControlPlane:
    """Its processes end with the lab. Their logs are in the folder of the site."""

    def __init__(self, site: Site) -> None:
        assert TOOLS.exists(), "Kubernetes is missing: run tools/setup.sh kubernetes"
        self.site = site
        self.token = secrets.token_hex()
        self.certificate = site.folder("certificates") / "apiserver.crt"
        self.kubeconfig = site.file("kubeconfig", json.dumps(self.client_settings()))
        site.lab.resolv = site.file("resolv.conf", RESOLVER)
        self.start_api_server()
        client = [f"--kubeconfig={self.kubeconfig}", "--leader-elect=false", "--secure-port=0"]
        self.start("kube-controller-manager", *client, f"--controllers={CONTROLLERS}")
        self.start("kube-scheduler", *client)
        self.name_servers: list[Process] = []
        self.serve_dns(TTL_SECONDS, replicas=1)

    def serve_dns(self, ttl: int, replicas: int) -> None:
        """Replaces all CoreDNS replicas."""
        for server in self.name_servers:
            server.close()
        self.site.lab.switch.nft("table ip stale\ndelete table ip stale\n")
        ports = range(REPLICA_PORT, REPLICA_PORT + replicas)
        corefiles = []
        for port, address in zip(ports, API_ADDRESSES):
            settings = json.dumps(self.client_settings(address))
            kubeconfig = self.site.file(f"kubeconfig-{port}", settings)
            corefiles.append(REPLICA.format(port=port, kubeconfig=kubeconfig, ttl=ttl))
        backends = " ".join(f"127.0.0.1:{port}" for port in ports)
        corefiles.append(BALANCER.format(address=GATEWAY, replicas=backends))
        paths = [self.site.file(f"Corefile-{n}", text) for n, text in enumerate(corefiles)]
        self.name_servers = [self.start("coredns", f"-conf={path}") for path in paths]
        until("CoreDNS answers", lambda: all(self.resolve("kubernetes") for _ in range(8)))

    def freeze_replica(self) -> None:
        """Cuts the second replica off from the API server. It keeps answering with old records."""
        self.site.lab.switch.nft(CUT.format(address=API_ADDRESSES[1]))

    def client_settings(self, address: str = GATEWAY) -> dict[str, Any]:
        cluster = {
            "server": f"https://{address}:{API_PORT}",
            "tls-server-name": GATEWAY,
            "certificate-authority": str(self.certificate),
        }
        return {
            "apiVersion": "v1",
            "kind": "Config",
            "clusters": [{"name": "lab", "cluster": cluster}],
            "users": [{"name": "lab", "user": {"token": self.token}}],
            "contexts": [{"name": "lab", "context": {"cluster": "lab", "user": "lab"}}],
            "current-context": "lab",
        }

    def start(self, tool: str, *arguments: str) -> Process:
        log = self.site.file(f"{tool}.log", "")
        command = ["env", "-i", TOOLS / tool, *arguments]
        return self.site.lab.switch.start(command, stdout=log, stderr=log)

    def start_api_server(self) -> None:
        key = self.site.root / "service-accounts.key"
        self.site.lab.switch.run("openssl", "genrsa", "-out", str(key), "2048")
        tokens = self.site.file("tokens.csv", f"{self.token},admin,admin,system:masters\n")
        self.start("etcd", f"--data-dir={self.site.root / 'etcd'}")
        self.start(
            "kube-apiserver",
            "--etcd-servers=http://127.0.0.1:2379",
            f"--advertise-address={GATEWAY}",
            f"--secure-port={API_PORT}",
            f"--cert-dir={self.certificate.parent}",
            f"--token-auth-file={tokens}",
            f"--service-account-key-file={key}",
            f"--service-account-signing-key-file={key}",
            f"--service-account-issuer=https://kubernetes.{DOMAIN}",
            "--service-cluster-ip-range=10.96.0.0/24",
            "--disable-admission-plugins=TaintNodesByCondition",
        )
        until("the API server is ready", self.is_ready, 3 * LIMIT_SECONDS)

    def is_ready(self) -> bool:
        with contextlib.suppress(OSError, AssertionError):
            return bool(self.call("GET", "namespaces/default/services/kubernetes"))
        return False

    def call(self, method: str, path: str, body: object = None) -> Any:
        """Calls the core API, which costs far less than kubectl. Returns None for "not found"."""
        form = "merge-patch+json" if method == "PATCH" else "json"
        headers = {"Authorization": f"Bearer {self.token}", "Content-Type": f"application/{form}"}

        def request() -> Any:
            context = ssl.create_default_context(cafile=self.certificate)
            server = http.client.HTTPSConnection(
                GATEWAY, API_PORT, timeout=LIMIT_SECONDS, context=context
            )
            with contextlib.closing(server):
                text = json.dumps(body) if body else None
                server.request(method, f"/api/v1/{path}", text, headers)
                answer = server.getresponse()
                if answer.status == http.HTTPStatus.NOT_FOUND:
                    return None
                assert answer.status < http.HTTPStatus.MULTIPLE_CHOICES, answer.read()
                return json.load(answer)

        return self.site.prober.submit(request).result()

    def kubectl(self, *arguments: str) -> str:
        options = [f"--kubeconfig={self.kubeconfig}", f"--cache-dir={self.site.root / 'cache'}"]
        return self.site.lab.switch.run("env", "-i", str(TOOLS / "kubectl"), *options, *arguments)

    def resolve(self, service: str) -> set[str]:
        """The addresses of a Service, as the lab's last host sees them."""
        lab = self.site.lab
        command = [*lab.within(lab.hosts[-1]), "getent", "ahostsv4", f"{service}.{DOMAIN}."]
        done = subprocess.run(command, capture_output=True, text=True, check=False)
        return {line.split()[0] for line in done.stdout.splitlines()}
