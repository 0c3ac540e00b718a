"""Rust and Go. The choice of a toolchain is the user's, so these are only checked."""

from __future__ import annotations

import re
from dataclasses import dataclass

from .sources import ROOT, Tool, UnavailableError, check, output, run


def numbers(text: str) -> list[int]:
    """The first version number in a text, or an empty list."""
    found = re.search(r"\d+(\.\d+)+", text)
    return [int(part) for part in found[0].split(".")] if found else []


def required(manifest: str, key: str) -> str:
    found = re.search(rf'^{key}[ ="]+([\d.]+)', (ROOT / manifest).read_text("utf-8"), re.MULTILINE)
    assert found, f"{manifest} states the oldest supported version"
    return found[1]


class Rust(Tool):
    def version(self) -> str | None:
        found = output("rustc --version && cargo --version") or ""
        return found if numbers(found) >= numbers(required("Cargo.toml", "rust-version")) else None

    def install(self) -> None:
        raise UnavailableError(
            f"Rust {required('Cargo.toml', 'rust-version')} or later is needed, found"
            f" {output('rustc --version') or 'none'}; install it with rustup (https://rustup.rs),"
            " or run `rustup update stable`"
        )


class Go(Tool):
    PROBE = "GOTOOLCHAIN=local go version && command -v gofmt"

    def version(self) -> str | None:
        found = output(self.PROBE) or ""
        return found if numbers(found) >= numbers(required("bindings/go/go.mod", "go")) else None

    def install(self) -> None:
        raise UnavailableError(
            f"Go {required('bindings/go/go.mod', 'go')} or later is needed, found"
            f" {output('go version') or 'none'}; install it (https://go.dev/dl), and put its"
            " bin directory into the PATH"
        )


@dataclass(frozen=True)
class RustTarget(Tool):
    """Rust's standard library for another platform."""

    target: str

    def version(self) -> str | None:
        return output(f'ls -d "$(rustc --print target-libdir --target {self.target})"')

    def install(self) -> None:
        check(
            run("sh", "-c", f"rustup target add {self.target}"),
            f"rustup cannot add {self.target}; get its standard library where you got rustc",
        )


class LlvmTools(Tool):
    """The tools of the LLVM version that is inside rustc."""

    def version(self) -> str | None:
        return output('"$(rustc --print target-libdir)/../bin/llvm-profdata" --version')

    def install(self) -> None:
        check(
            run("sh", "-c", "rustup component add llvm-tools"),
            "rustup cannot add llvm-tools; get llvm-profdata where you got rustc",
        )
