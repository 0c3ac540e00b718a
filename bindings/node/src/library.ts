// Finds and loads the native library.
import { existsSync } from "node:fs";
import { join } from "node:path";
import { load, type LibraryHandle } from "koffi";
import { ABI_VERSION } from "./generated/constants";
import { bundledPaths, fileName, systemName } from "./platform";

function open(): LibraryHandle {
  const named = process.env.CLUSTER_GOSSIP_LIBRARY;
  const local = [...bundledPaths, join(__dirname, "../../../target/release", fileName)];
  const failures = [];
  for (const path of named ? [named] : [...local.filter(existsSync), systemName]) {
    try {
      const loaded = load(path);
      const version = Number(loaded.func("uint32_t gossip_abi_version()")());
      if (version === ABI_VERSION) return loaded;
      failures.push(`${path}: ABI version ${version}, expected ${ABI_VERSION}`);
    } catch (error) {
      failures.push(`${path}: ${String(error)}`);
    }
  }
  throw new Error(
    `cluster-gossip cannot load its native library (${failures.join("; ")}). Install the tarball ` +
      "from `make dist PARTS=node`, install from git with Rust and npm scripts enabled, or set " +
      "CLUSTER_GOSSIP_LIBRARY to the library's path.",
  );
}

export const library = open();

// Only Windows does not resolve symbols through a library's dependencies.
const libc = process.platform === "win32" ? load("msvcrt.dll") : library;
const memcpy = libc.func("void memcpy(void *, const void *, size_t)");

/** Copies native memory. koffi's `view` aborts the process if its worker is being terminated. */
export function copyBytes(pointer: unknown, size: number): Buffer {
  const bytes = Buffer.allocUnsafe(size);
  if (size > 0) memcpy(bytes, pointer, size);
  return bytes;
}
