// The file names of the library and the CLI on this platform. The install script uses them too.
import { join } from "node:path";

const NAMES: Record<string, [string, string]> = {
  darwin: ["libcluster_gossip.dylib", "libcluster_gossip.1.dylib"],
  win32: ["cluster_gossip.dll", "cluster_gossip.dll"],
};
const ELF = ["libcluster_gossip.so", "libcluster_gossip.so.1"] as const;
export const [fileName, systemName] = NAMES[process.platform] ?? ELF;

// The musl build comes first: glibc refuses to load it, whereas musl may accept the glibc build.
const folder = join(__dirname, "../native", `${process.platform}-${process.arch}`);
export const bundledPaths = [join(`${folder}-musl`, fileName), join(folder, fileName)];

export const cliName = process.platform === "win32" ? "cluster-gossip.exe" : "cluster-gossip";

export function isMusl(): boolean {
  if (process.platform !== "linux") return false;
  const { header } = process.report.getReport() as { header: { glibcVersionRuntime?: string } };
  return !header.glibcVersionRuntime;
}
