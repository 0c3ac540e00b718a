// Warns about misspelled options, which JavaScript would silently ignore.
import { named } from "./convert";

/** The names of an options type. The compiler rejects a table that omits a name. */
type OptionNames<T> = Record<keyof T, true>;

// Bounds memory and log output for a program that passes its data as options.
const WARNINGS_MAX = 100;
// Covers two swapped letters.
const TYPO_DISTANCE_MAX = 2;

const reported = new Set<string>();

/** The Levenshtein distance. */
function editDistance(from: string, to: string): number {
  let previous = Array.from({ length: to.length + 1 }, (_, column) => column);
  for (let row = 0; row < from.length; row++) {
    const current = [row + 1];
    for (let column = 0; column < to.length; column++) {
      const substitution = previous[column]! + (from[row] === to[column] ? 0 : 1);
      current.push(Math.min(substitution, previous[column + 1]! + 1, current[column]! + 1));
    }
    previous = current;
  }
  return previous[to.length]!;
}

/** Finds the intended name for a typo such as `tll`, or for a variant such as `timeoutMs`. */
function nearestName(unknown: string, names: string[]): string | undefined {
  const distance = (name: string) => editDistance(unknown.toLowerCase(), name.toLowerCase());
  const isSimilar = (name: string) =>
    distance(name) <= Math.min(TYPO_DISTANCE_MAX, name.length / 2) ||
    unknown.startsWith(name) ||
    name.startsWith(unknown);
  return names.filter(isSimilar).sort((a, b) => distance(a) - distance(b))[0];
}

function warnOnce(call: string, unknown: string, names: string[]): void {
  const problem = `unknown option ${JSON.stringify(unknown)} for ${call}`;
  if (reported.has(problem) || reported.size >= WARNINGS_MAX) return;
  reported.add(problem);
  const nearest = nearestName(unknown, names);
  const suggestion = nearest ? ` Did you mean "${nearest}"?` : "";
  const message = `${problem}.${suggestion} Valid options: ${names.join(", ")}.`;
  process.emitWarning(message, "GossipWarning", "GOSSIP_UNKNOWN_OPTION");
}

/** Returns `options`, after a process warning for each property that `call` does not know. */
export function checkOptions<T extends object>(
  call: string,
  options: T,
  known: NoInfer<OptionNames<T>>,
): T {
  for (const name of Object.keys(named(options))) {
    if (!Object.hasOwn(known, name)) warnOnce(call, name, Object.keys(known));
  }
  return options;
}
