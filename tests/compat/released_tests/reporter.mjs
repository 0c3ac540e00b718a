// A reporter for `node --test` that prints the result of each test as a line of JSON.
import { basename } from "node:path";
import { inspect } from "node:util";

export default async function* report(events) {
  for await (const { type, data } of events) {
    if (type !== "test:pass" && type !== "test:fail") continue;
    const { file, name, skip, details } = data;
    // A file has a result of its own if it fails outside a test, or if the filter matches nothing.
    const isFile = name.endsWith(".test.mjs");
    if (type === "test:pass" && (isFile || String(skip).includes("does not match"))) continue;
    const test = isFile ? basename(name) : `${basename(file)}::${name}`;
    const outcome = type === "test:fail" ? "failed" : skip ? "skipped" : "passed";
    const output = details.error ? inspect(details.error, { depth: 4 }) : String(skip ?? "");
    yield `${JSON.stringify({ test, outcome, output })}\n`;
  }
}
