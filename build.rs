//! Gives the shared library its linker properties. The build script of `bindings/c`.

fn main() {
    println!("cargo:rerun-if-changed=../../build.rs");
    // The library's name has the major ABI version, so that no program loads a library that it was
    // not built for.
    match std::env::var("CARGO_CFG_TARGET_OS").as_deref() {
        Ok("linux") => {
            println!("cargo:rustc-cdylib-link-arg=-Wl,-soname,libcluster_gossip.so.1");
            // Threads of the library may outlive a dlclose: their code must stay mapped.
            println!("cargo:rustc-cdylib-link-arg=-Wl,-z,nodelete");
            // Some exports call others. With two copies in one process, the dynamic linker would
            // bind those calls to the first copy, where the same handle means another node.
            println!("cargo:rustc-cdylib-link-arg=-Wl,-Bsymbolic");
        }
        Ok("macos") => {
            // By default it would be the path at which the library was built.
            let name = "@rpath/libcluster_gossip.1.dylib";
            println!("cargo:rustc-cdylib-link-arg=-Wl,-install_name,{name}");
            // Package managers and code signing need room for longer load commands.
            println!("cargo:rustc-cdylib-link-arg=-Wl,-headerpad_max_install_names");
        }
        _ => {}
    }
}
