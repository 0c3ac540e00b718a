// The URL holds the whole state of the page: `#/entries/KEY/MEMBER?q=text`. Using the fragment
// keeps the page working under any path of a reverse proxy.

/** @import { Params } from "./types" */

/** @returns {{ path: string[], params: Params }} */
export function currentRoute() {
  const [path, ...query] = location.hash.replace(/^#\/?/, "").split("?");
  const params = Object.fromEntries(new URLSearchParams(query.join("?")));
  const parts = path.split("/").filter(Boolean);
  try {
    return { path: parts.map(decodeURIComponent), params };
  } catch {
    // A typed URL may contain a literal percent sign.
    return { path: parts, params };
  }
}

/** @param {string[]} path @param {Params} params */
export function href(path, params = {}) {
  const query = `${new URLSearchParams(Object.entries(params).filter(([, value]) => value))}`;
  return `#/${path.map(encodeURIComponent).join("/")}${query && "?"}${query}`;
}

/** The current URL with some parameters changed. @param {Params} changes */
export function hrefWith(changes) {
  const { path, params } = currentRoute();
  return href(path, { ...params, ...changes });
}
