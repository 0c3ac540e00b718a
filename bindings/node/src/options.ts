// Refuses unknown options, which JavaScript would silently ignore.
import { invalid, named } from "./convert";

/** The names of an options type. The compiler rejects a table that omits a name. */
type OptionNames<T> = Record<keyof T, true>;

// Covers two swapped letters.
const TYPO_DISTANCE_MAX = 2;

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

function refuse(call: string, unknown: string, names: string[]): never {
  const problem = `unknown option ${JSON.stringify(unknown)} for ${call}`;
  const nearest = nearestName(unknown, names);
  const suggestion = nearest ? ` Did you mean "${nearest}"?` : "";
  return invalid(`${problem}.${suggestion} Valid options: ${names.join(", ")}.`);
}

/** Returns `options`, or throws if it has a property that `call` does not know. */
export function checkOptions<T extends object>(
  call: string,
  options: T,
  known: NoInfer<OptionNames<T>>,
): T {
  for (const name of Object.keys(named(options))) {
    if (!Object.hasOwn(known, name)) refuse(call, name, Object.keys(known));
  }
  return options;
}
