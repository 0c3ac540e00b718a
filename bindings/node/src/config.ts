// Converts settings to the strings that the library parses.
import { cStrings, invalid, named, typeOf } from "./convert";
import * as c from "./generated/calls";
import type { Settings } from "./generated/settings";
import { checkOptions } from "./options";

/** Further sources of settings. Each overrides the ones above it, and explicit settings win. */
export interface Sources {
  /** Lines of `name=value`, as a string or in a file. */
  text?: string;
  file?: string;
  /** A TOML, YAML, JSON or dotenv file, and the dotted path of a section in it. */
  load?: { path: string; section?: string; format?: string };
  /** Reads the `CLUSTER_GOSSIP_*` environment variables. */
  env?: boolean;
}

const SOURCE_OPTIONS = { text: true, file: true, load: true, env: true } as const;

export const snakeCase = (name: string): string => name.replace(/[A-Z]/g, "_$&").toLowerCase();
const isScalar = (value: unknown) => ["string", "number", "bigint"].includes(typeof value);

function asText(name: string, value: unknown): string {
  if (typeof value === "boolean") return value ? "on" : "off";
  if (isScalar(value)) return String(value);
  // A Promise or URL has no entries, so it would silently clear the setting.
  const type = typeOf(value);
  if (!/^(Array|Set|Map|Object)$/.test(type)) invalid(`setting ${name} cannot be a ${type}`);
  const item = (text: unknown, separator = /,/) =>
    isScalar(text) && !separator.test(String(text))
      ? String(text)
      : invalid(`setting ${name}: each item must be a string that does not match ${separator}`);
  if (Array.isArray(value) || value instanceof Set) return [...value].map((v) => item(v)).join();
  const pairs = value instanceof Map ? [...value] : Object.entries(value as object);
  return pairs.map(([key, text]) => `${item(key, /[,=]/)}=${item(text)}`).join();
}

export function asPairs(settings: object): [string, string][] {
  const given = Object.entries(named(settings)).filter(([, value]) => value != null);
  return given.map(([name, value]) => [snakeCase(name), asText(name, value)]);
}

export function open(
  settings: Settings,
  sources: Sources,
  start: (config: number) => number = c.gossip_open,
): number {
  const { text, file, load, env } = checkOptions(
    "the second argument of new Node",
    sources,
    SOURCE_OPTIONS,
  );
  if (load) checkOptions("load", load, { path: true, section: true, format: true });
  const config = c.gossip_config_new();
  try {
    if (text !== undefined) c.gossip_config_read_text(config, text);
    if (file !== undefined) c.gossip_config_read_file(config, file);
    if (load) c.gossip_config_load(config, load.path, load.section ?? "", load.format ?? "");
    const variables = Object.entries(env ? process.env : {}).map((pair) => pair.join("="));
    if (env) c.gossip_config_read_env(config, cStrings(variables, "the environment"));
    for (const [name, value] of asPairs(settings)) c.gossip_config_set(config, name, value);
    return start(config);
  } finally {
    c.gossip_config_free(config);
  }
}
