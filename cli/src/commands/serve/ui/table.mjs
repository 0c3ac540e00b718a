// A table with search, sorting and paging. The server does the work, and the URL holds the state.

/** @import { Content } from "./dom.mjs" */
/** @import { Context, Excerpt, Page, Params, Rows } from "./types" */
import { h } from "./dom.mjs";
import { NONE, link, number } from "./format.mjs";
import { hrefWith } from "./route.mjs";

/**
 * @template Row
 * @typedef {[heading: string, sort: string, cell: (row: Row) => Content, style?: string]} Column
 */

/**
 * @template {keyof Rows} View
 * @typedef {object} Table
 * @property {View} view
 * @property {string} title
 * @property {string} empty shown if there are no rows
 * @property {string} sort the default order; a leading "-" reverses it
 * @property {(row: Rows[View]) => string} key
 * @property {Column<Rows[View]>[]} columns
 */

/**
 * @template {keyof Rows} View
 * @param {Context} context
 * @param {Table<View>} spec
 * @param {Params} [selection] limits the rows, for a table on a detail page
 */
export function table(context, spec, selection) {
  // A detail page can have several tables, each with its own parameters.
  const scope = selection ? `${spec.view}.` : "";
  const [q, order, start] = ["q", "sort", "offset"].map(
    (name) => context.params[scope + name] ?? "",
  );
  const [sort, desc] = [(order || spec.sort).replace(/^-/, ""), (order || spec.sort)[0] === "-"];
  const offset = /^\d{1,9}$/.test(start) ? start : "0";
  const { data, error } = context.rows(spec.view, {
    ...selection,
    q,
    sort,
    desc: `${desc}`,
    offset,
  });
  if (selection?.member && !selection.key && !data?.total) return null;

  const headings = spec.columns.map(([heading, field]) => {
    const next = field === sort && !desc ? `-${field}` : field;
    return h(
      "th",
      { scope: "col", "aria-sort": field === sort && (desc ? "descending" : "ascending") },
      field
        ? h("a", { href: hrefWith({ [`${scope}sort`]: next, [`${scope}offset`]: "" }) }, heading)
        : heading,
    );
  });
  const label = `Search ${spec.title.toLowerCase()}`;
  const placeholder = !data ? "Loading…" : data.total ? `Nothing matches "${q}".` : spec.empty;
  return h(
    "section.card.listing",
    { key: spec.view },
    h(
      "div.toolbar",
      {},
      selection && h("h2", {}, spec.title),
      h("input", {
        type: "search",
        value: q,
        placeholder: label,
        "aria-label": label,
        "data-scope": scope,
        spellcheck: "false",
      }),
      data && pager(data, scope),
    ),
    error && h("p.error", {}, `Cannot update: ${error}`),
    data?.rows.length ? grid(spec, headings, data.rows) : !error && h("p.empty", {}, placeholder),
  );
}

/**
 * A short table without search or sorting. Nothing if it has no rows.
 * @template {keyof Rows} View
 * @param {Table<View>} spec
 * @param {Excerpt<Rows[View]>} excerpt
 */
export function summaryTable(spec, { total, rows }) {
  const headings = spec.columns.map(([heading]) => h("th", { scope: "col" }, heading));
  const all = total > rows.length && link([spec.view], `Show all ${number(total)}`);
  return (
    total > 0 &&
    h(
      "section.card.listing.summary",
      { key: spec.view },
      h("div.toolbar", {}, h("h2", {}, spec.title), h("div.pager", {}, all)),
      grid(spec, headings, rows),
    )
  );
}

/**
 * @template {keyof Rows} View
 * @param {Table<View>} spec
 * @param {Content} headings
 * @param {Rows[View][]} rows
 */
function grid(spec, headings, rows) {
  const body = rows.map((row) =>
    h(
      "tr",
      { key: spec.key(row) },
      spec.columns.map(([heading, , cell, style]) => {
        const content = cell(row);
        const classes = [style, content === NONE && "none"].filter(Boolean).join(" ");
        return h("td", { class: classes || null, "data-label": heading }, h("div", {}, content));
      }),
    ),
  );
  return h(
    "table",
    { "aria-label": spec.title },
    h("thead", {}, h("tr", {}, headings)),
    h("tbody", {}, body),
  );
}

/** @param {Page<unknown>} page @param {string} scope */
function pager({ total, matching, offset, size, rows }, scope) {
  const step = (/** @type {string} */ label, /** @type {number} */ to) => {
    const isEnd = to === offset || to >= matching;
    const href = hrefWith({ [`${scope}offset`]: `${(isEnd ? offset : to) || ""}` });
    return h("a.button", { href, "aria-disabled": isEnd && "true" }, label);
  };
  const count =
    matching < total ? `${number(matching)} of ${number(total)}` : `${number(total)} total`;
  const range = `${number(offset + 1)}–${number(offset + rows.length)} of ${number(matching)}`;
  return h(
    "div.pager",
    {},
    h("span.muted", {}, matching > size ? range : count),
    matching > size && [step("Previous", Math.max(0, offset - size)), step("Next", offset + size)],
  );
}
