"""Reads the recipes of examples/deploy, so that their scenarios run what users deploy."""

from __future__ import annotations

import json
import re
import shlex
from dataclasses import dataclass, field
from typing import Any

from support.checkout import ROOT

DEPLOY = ROOT / "examples" / "deploy"
# systemd chooses a number between 61184 and 65519.
DYNAMIC_USER = 61234


@dataclass
class Program:
    """How a recipe starts its program."""

    command: list[str]
    # Where shop.py is.
    script: str
    user: int
    group: int
    environment: dict[str, str] = field(default_factory=dict)
    more_groups: list[int] = field(default_factory=list)


def documents(name: str) -> list[dict[str, Any]]:
    # Only these scenarios need the package.
    import yaml

    return list(yaml.safe_load_all((DEPLOY / name).read_text(encoding="utf-8")))


def image() -> Program:
    """The last stage of the Dockerfile."""
    stage = (DEPLOY / "Dockerfile").read_text(encoding="utf-8").split("\nFROM ")[-1]

    def line(start: str) -> str:
        (rest,) = re.findall(rf"^{start} (.*)$", stage, re.MULTILINE)
        return rest

    user, group = map(int, line("USER").split(":"))
    return Program(json.loads(line("CMD")), line("COPY examples/deploy/shop.py"), user, group)


class Workload:
    """A Deployment or StatefulSet, with the Service and the NetworkPolicy of its pods."""

    def __init__(self, name: str) -> None:
        (manifest,) = documents(f"kubernetes/{name}")
        self.service, self.policy = documents("kubernetes/network.yaml")
        self.name, self.spec = manifest["metadata"]["name"], manifest["spec"]
        self.metadata, self.pod = self.spec["template"]["metadata"], self.spec["template"]["spec"]
        (self.container,) = self.pod["containers"]
        assert self.has_labels(self.spec["selector"]["matchLabels"])
        assert self.has_labels(self.service["spec"]["selector"])
        assert self.has_labels(self.policy["spec"]["podSelector"]["matchLabels"])
        assert self.service["spec"]["clusterIP"] == "None"

    def has_labels(self, labels: dict[str, str]) -> bool:
        return labels.items() <= self.metadata["labels"].items()

    def program(self, pod: str) -> Program:
        program, fields = image(), {"metadata.name": pod}
        for variable in self.container["env"]:
            source = variable.get("valueFrom")
            value = fields[source["fieldRef"]["fieldPath"]] if source else variable["value"]
            program.environment[variable["name"]] = value
        program.command = self.container.get("command", program.command)
        program.more_groups = [self.volume_group()]
        return program

    def volume_group(self) -> int:
        return self.pod["securityContext"].get("fsGroup", 0)

    def mount_path(self, volume: str) -> str:
        (mount,) = [one for one in self.container["volumeMounts"] if one["name"] == volume]
        assert "subPath" not in mount, "the kubelet does not update such a mount"
        return mount["mountPath"]

    def probe(self) -> tuple[int, str]:
        """The port and the path of the readiness probe."""
        get = self.container["readinessProbe"]["httpGet"]
        ports = {port["name"]: port["containerPort"] for port in self.container["ports"]}
        return ports.get(get["port"], get["port"]), get["path"]

    def ingress(self, pods: str) -> list[str]:
        """The NetworkPolicy as nftables rules, for pods with these addresses."""
        rules = []
        for rule in self.policy["spec"]["ingress"]:
            source = ""
            if "from" in rule:
                (peer,) = rule["from"]
                assert self.has_labels(peer["podSelector"]["matchLabels"])
                source = f"ip saddr {pods}"
            for port in rule["ports"]:
                rules.append(f"{source} {port['protocol'].lower()} dport {port['port']} accept")
        return rules


def compose_service() -> tuple[str, dict[str, Any], Program]:
    """The name, the entry and the program of the only service of the compose file."""
    ((name, service),) = documents("compose.yaml")[0]["services"].items()
    build = service["build"]
    assert (DEPLOY / build["context"] / build["dockerfile"]).resolve() == DEPLOY / "Dockerfile"
    program = image()
    program.environment = dict(service["environment"])
    return name, service, program


class Unit:
    """The systemd unit on a host of this name."""

    def __init__(self, host: str) -> None:
        self.credentials = "/run/credentials/shop.service"
        text = (DEPLOY / "shop.service").read_text(encoding="utf-8")
        for specifier, value in {"%H": host, "%d": self.credentials, "%S": "/var/lib"}.items():
            text = text.replace(specifier, value)
        lines = re.findall(r"^(\w+)=(.*)$", text, re.MULTILINE)
        options = dict(lines)
        assert options["DynamicUser"] == "yes"
        self.credential = options["LoadCredential"].partition(":")[0]
        self.state = f"/var/lib/{options['StateDirectory']}"
        command = shlex.split(options["ExecStart"])
        self.program = Program(command, command[-1], DYNAMIC_USER, DYNAMIC_USER)
        for name, value in lines:
            if name == "Environment":
                self.program.environment.update(word.split("=", 1) for word in shlex.split(value))
