"""Builds Cluster Gossip with cargo, which has to be installed and fetches the crates."""

from pathlib import Path

from conan import ConanFile
from conan.errors import ConanInvalidConfiguration
from conan.tools.files import copy, get, rm, rmdir


class ClusterGossip(ConanFile):
    name = "cluster-gossip"
    description = "Cluster membership and shared state without a server, for any language"
    license = "Apache-2.0 OR MIT"
    url = homepage = "https://github.com/cluster-gossip/cluster-gossip"
    topics = ("gossip", "cluster", "membership", "swim")
    package_type = "library"
    settings = "os", "arch", "compiler", "build_type"
    options = {"shared": [True, False]}
    default_options = {"shared": True}

    def package_id(self):
        # The interface is C, and cargo builds the release profile only.
        del self.info.settings.compiler
        del self.info.settings.build_type

    def validate(self):
        if self.settings.os != "Linux":
            raise ConanInvalidConfiguration("the recipe builds for Linux only")

    def source(self):
        get(self, **self.conan_data["sources"][self.version], strip_root=True)

    def build(self):
        target = Path(self.build_folder, "target")
        self.run(
            f'cargo build --release --locked --package cluster-gossip-capi --target-dir "{target}"',
            cwd=self.source_folder,
        )

    def package(self):
        install = Path(self.source_folder, "bindings", "cpp", "install.sh")
        library = Path(self.build_folder, "target", "release", "libcluster_gossip.so")
        self.run(f'"{install}" "{self.package_folder}" "{library}"')
        copy(self, "LICENSE-*", self.source_folder, Path(self.package_folder, "licenses"))
        # Conan writes files of its own for CMake and pkg-config.
        libraries = Path(self.package_folder, "lib")
        rmdir(self, libraries / "cmake")
        rmdir(self, libraries / "pkgconfig")
        rm(self, "*.a" if self.options.shared else "*.so*", libraries)

    def package_info(self):
        self.cpp_info.libs = ["cluster_gossip"]
        self.cpp_info.set_property("cmake_file_name", "cluster_gossip")
        self.cpp_info.set_property("cmake_target_name", "cluster_gossip::cluster_gossip")
        self.cpp_info.set_property("pkg_config_name", "cluster_gossip")
        if not self.options.shared:
            self.cpp_info.system_libs = ["util", "rt", "pthread", "m", "dl"]
