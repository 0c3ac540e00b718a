"""Makes the packages for C and C++: an archive for each platform, Debian packages, and the sources
with a vcpkg port and a Conan recipe that build them."""

from __future__ import annotations

import gzip
import hashlib
import shutil
import tarfile
import zipfile
from pathlib import Path

from notices import LICENSES
from platforms import DIST, PLATFORMS, ROOT, VERSION, WORK, Platform, output, run, this_platform

NAME = f"cluster-gossip-{VERSION}"
MULTIARCH = {"amd64": "x86_64-linux-gnu", "arm64": "aarch64-linux-gnu"}
# Stands for the place of an unpacked archive until that is known.
ANYWHERE = "/anywhere"

CONTROL = """\
Package: {package}
Version: {version}
Architecture: {architecture}
Multi-Arch: same
Maintainer: The Cluster Gossip developers <https://github.com/cluster-gossip/cluster-gossip>
Homepage: https://github.com/cluster-gossip/cluster-gossip
Section: {section}
Priority: optional
Depends: {depends}
Description: cluster membership and shared state without a server ({what})
 Programs of any language form a cluster. Each sees which others are present, publishes small
 entries of its own state, and reads those of all.
"""


def build_all() -> None:
    time = int(output("git", "log", "-1", "--format=%ct"))
    for platform in PLATFORMS:
        folder = WORK / "archives" / f"{NAME}-{platform.name}"
        shutil.rmtree(folder, ignore_errors=True)
        if platform.is_windows:
            install_for_windows(platform, folder)
            write_zip(folder)
        else:
            install(platform, folder, ANYWHERE)
            found = folder / "lib" / "pkgconfig" / "cluster_gossip.pc"
            found.write_text(found.read_text().replace(ANYWHERE, "${pcfiledir}/../.."))
            add_licenses(folder / "share" / "doc" / "cluster-gossip")
            add_command(platform, folder / "bin")
            write_tar(folder, time)
        if platform.debian:
            build_debian(platform)
    build_sources()


def install(platform: Platform, folder: Path, prefix: str, libdir: str = "") -> None:
    """Installs for `prefix`, into the folder that stands for it."""
    root = WORK / "root"
    shutil.rmtree(root, ignore_errors=True)
    run(
        *("bindings/cpp/install.sh", prefix, platform.folder / platform.shared),
        DESTDIR=str(root),
        LIBDIR=libdir,
        STRIP=platform.repack_strip,
    )
    folder.parent.mkdir(parents=True, exist_ok=True)
    shutil.move(str(root) + prefix, folder)


def install_for_windows(platform: Platform, folder: Path) -> None:
    """Headers and CMake files are the same as on Linux. pkg-config is not usual on Windows."""
    install(platform, folder, ANYWHERE)
    shutil.rmtree(folder / "lib" / "pkgconfig")
    for old in (folder / "lib").glob("libcluster_gossip.*"):
        old.unlink()
    add_command(platform, folder / "bin")
    shutil.copy(platform.folder / platform.shared, folder / "bin")
    for library in platform.folder.glob("*.a"):
        shutil.copy(library, folder / "lib")
    add_licenses(folder)


def add_command(platform: Platform, folder: Path) -> None:
    folder.mkdir(parents=True)
    shutil.copy(platform.command, folder)


def add_licenses(folder: Path) -> None:
    folder.mkdir(parents=True, exist_ok=True)
    for path in LICENSES:
        shutil.copy(path, folder)


def write_tar(folder: Path, time: int) -> None:
    """Writes an archive without owners and times, so that equal content gives equal archives."""

    def plain(entry: tarfile.TarInfo) -> tarfile.TarInfo:
        entry.uid = entry.gid = 0
        entry.uname = entry.gname = "root"
        entry.mtime = time
        return entry

    with open(DIST / f"{folder.name}.tar.gz", "wb") as file:
        with gzip.GzipFile(filename="", mode="wb", fileobj=file, mtime=time) as packed:
            with tarfile.open(fileobj=packed, mode="w") as archive:
                archive.add(folder, folder.name, filter=plain)


def write_zip(folder: Path) -> None:
    with zipfile.ZipFile(DIST / f"{folder.name}.zip", "w") as archive:
        for path in sorted(folder.rglob("*")):
            if path.is_file():
                entry = zipfile.ZipInfo(str(path.relative_to(folder.parent)))
                archive.writestr(entry, path.read_bytes(), zipfile.ZIP_DEFLATED)


def build_debian(platform: Platform) -> None:
    """Makes packages as Debian has them: the library, what is needed to compile with it, and the
    command."""
    libdir = f"/usr/lib/{MULTIARCH[platform.debian]}"
    runtime, development, command = "libcluster-gossip1", "libcluster-gossip-dev", "cluster-gossip"
    folders = {
        name: WORK / "debian" / platform.debian / name for name in (runtime, development, command)
    }
    shutil.rmtree(WORK / "debian" / platform.debian, ignore_errors=True)
    install(platform, folders[development] / "usr", "/usr", libdir)
    (folders[runtime] / libdir[1:]).mkdir(parents=True)
    for library in (folders[development] / libdir[1:]).glob("libcluster_gossip.so.*"):
        shutil.move(library, folders[runtime] / libdir[1:])
    install_command(platform, folders[command] / "usr")
    rows = {
        command: ("net", "libc6 (>= 2.17)", "command"),
        runtime: ("libs", "libc6 (>= 2.17)", "shared library"),
        development: ("libdevel", f"{runtime} (= {VERSION})", "headers and static library"),
    }
    for name, (section, depends, what) in rows.items():
        control = folders[name] / "DEBIAN"
        control.mkdir()
        text = CONTROL.format(
            package=name,
            version=VERSION,
            architecture=platform.debian,
            section=section,
            depends=depends,
            what=what,
        )
        (control / "control").write_text(text)
        documents = folders[name] / "usr" / "share" / "doc" / name
        documents.mkdir(parents=True)
        (documents / "copyright").write_text("\n\n".join(path.read_text() for path in LICENSES))
    control = folders[runtime] / "DEBIAN"
    (control / "shlibs").write_text(f"libcluster_gossip 1 {runtime} (>= {VERSION})\n")
    (control / "triggers").write_text("activate-noawait ldconfig\n")
    for name, folder in folders.items():
        file = DIST / f"{name}_{VERSION}_{platform.debian}.deb"
        run("dpkg-deb", "--root-owner-group", "--build", folder, file)


def install_command(platform: Platform, folder: Path) -> None:
    """Installs the command with its manual page and completions."""
    add_command(platform, folder / "bin")
    # Each platform's command prints the same. This machine can run its own.
    command = this_platform().command
    page = output(command, "man").encode()
    files = {
        "share/man/man1/cluster-gossip.1.gz": gzip.compress(page, mtime=0),
        "share/bash-completion/completions/cluster-gossip": completions(command, "bash"),
        "share/zsh/vendor-completions/_cluster-gossip": completions(command, "zsh"),
        "share/fish/vendor_completions.d/cluster-gossip.fish": completions(command, "fish"),
    }
    for name, content in files.items():
        (folder / name).parent.mkdir(parents=True)
        (folder / name).write_bytes(content)


def completions(command: Path, shell: str) -> bytes:
    return output(command, "completions", shell).encode()


def build_sources() -> None:
    """Makes the source archive, and fills its checksum into the recipes that build from it."""
    archive = DIST / f"{NAME}-source.tar.gz"
    run("git", "archive", f"--prefix={NAME}/", f"--output={archive}", "HEAD")
    content = archive.read_bytes()
    for name in ("vcpkg", "conan"):
        to = DIST / name
        shutil.rmtree(to, ignore_errors=True)
        shutil.copytree(ROOT / "packaging" / name, to)
        for path in filter(Path.is_file, to.rglob("*")):
            text = path.read_text().replace("@VERSION@", VERSION)
            text = text.replace("@SHA256@", hashlib.sha256(content).hexdigest())
            path.write_text(text.replace("@SHA512@", hashlib.sha512(content).hexdigest()))
