"""Links and inspects the binaries for macOS, which cannot be run where the packages are built."""

from __future__ import annotations

import hashlib
import re
import struct
import sysconfig
from pathlib import Path

from platforms import MACOS, MACOS_BINUTILS, Platform, output, run

INSTALL_NAME = "@rpath/libcluster_gossip.1.dylib"


def link(platform: Platform, functions: set[str]) -> None:
    """Links the shared library from the static library, with Rust's LLD and Zig's system stubs.

    Zig's own linker ignores the export list, so it would export and keep every Rust symbol.
    """
    lld = Path(output("rustc", "--print", "target-libdir").strip()).parent / "bin/rust-lld"
    stubs = Path(sysconfig.get_path("platlib"), "ziglang/lib/libc/darwin/libSystem.tbd")
    system = platform.folder / stubs.name
    # LLD rejects the whole file if it lists a CPU subtype that is newer than LLD.
    system.write_text(re.sub(r"arm64e\.\w+-", "arm64e-", stubs.read_text()))
    options = platform.folder / "exports.rsp"
    options.write_text(
        "".join(f"-u _{name} -exported_symbol _{name}\n" for name in sorted(functions))
    )
    run(
        *(lld, "-flavor", "darwin", "-dylib", "-arch", platform.name.removeprefix("macos-")),
        *("-platform_version", "macos", f"{MACOS}.0", f"{MACOS}.0", "-install_name", INSTALL_NAME),
        *("-headerpad_max_install_names", "-dead_strip", "-x", "-S", f"@{options}"),
        *(platform.folder / "libcluster_gossip.a", system, "-o", platform.folder / platform.shared),
    )


def dump(file: Path, option: str) -> str:
    return output(MACOS_BINUTILS + "objdump", "--macho", option, file)


def exports(library: Path) -> list[str]:
    return re.findall(r"^0x\w+\s+_(\w+)", dump(library, "--exports-trie"), re.MULTILINE)


def check(file: Path, platform: Platform) -> list[str]:
    """Returns what would keep the file from loading on a supported Mac."""
    text = dump(file, "--private-headers")
    machine = platform.name.removeprefix("macos-")
    wrong = []
    if not re.search(rf"MH_MAGIC_64\s+{machine.upper()}\s", text):
        wrong.append(f"is not built for {machine}")
    if (oldest := re.findall(r"minos (\S+)", text)) != [f"{MACOS}.0"]:
        wrong.append(f"needs macOS {oldest}, but the wheel tag promises {MACOS}.0")
    names = re.findall(r"cmd LC_(\w+)_DYLIB\s+cmdsize \d+\s+name (\S+)", text)
    if file.suffix == ".dylib" and ("ID", INSTALL_NAME) not in names:
        wrong.append(f"does not have the install name {INSTALL_NAME}")
    needed = [name for kind, name in names if kind != "ID"]
    wrong += [f"needs {name}" for name in needed if not name.startswith("/usr/lib/")]
    if len(set(needed)) < len(needed):
        wrong.append("links a library twice, which recent versions of dyld reject")
    if "LC_RPATH" in text:
        wrong.append("has a search path of the machine that built it")
    signature = re.search(r"LC_CODE_SIGNATURE\s+cmdsize \d+\s+dataoff (\d+)", text)
    if machine == "arm64" and not (signature and is_signed(file.read_bytes(), int(signature[1]))):
        wrong.append("has no valid code signature, which Apple silicon requires")
    return wrong


def is_signed(content: bytes, signature: int) -> bool:
    """Compares each page with its hash in the code directory (see cs_blobs.h of XNU)."""
    directory = signature + struct.unpack_from(">I", content, signature + 16)[0]
    hashes, limit, page_bits = struct.unpack_from(">16xI12xI3xB", content, directory)
    size = 1 << page_bits
    pages = (content[start : min(start + size, limit)] for start in range(0, limit, size))
    expected = b"".join(hashlib.sha256(page).digest() for page in pages)
    return limit == signature and content.startswith(expected, directory + hashes)
