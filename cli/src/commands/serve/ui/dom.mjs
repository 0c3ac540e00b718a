// Builds and updates the DOM. Strings only ever become text nodes or attribute values.
//
// Updates happen in place, and never move or rewrite what the user has focused or selected.

/**
 * @typedef {Record<string, string | number | false | null | undefined>} Attributes
 * @typedef {{ tag: string, attributes: Attributes, children: (Tree | string)[] }} Tree
 * @typedef {Tree | string | false | null | undefined} Child
 * @typedef {Child | Child[]} Content
 */

// Characters that reorder or break a line, or hide in a name. `text.rs` has the same list.
const UNSAFE = /[\p{Cc}\u061c\u200b\u200e\u200f\u2028-\u202e\u2060-\u206f\ufeff]/gu;
/** @type {Record<string, string>} */
const ESCAPES = { "\t": "\\t", "\n": "\\n", "\r": "\\r" };
const SVG_TAGS = new Set(["svg", "path", "rect", "title"]);

/** @type {WeakMap<Node, string>} */
const keys = new WeakMap();

/** Makes invisible characters visible. @param {string} text */
export function escapeText(text, keepsLines = false) {
  return text.replace(UNSAFE, (c) =>
    keepsLines && "\n\t".includes(c) ? c : (ESCAPES[c] ?? `\\u{${c.charCodeAt(0).toString(16)}}`),
  );
}

/**
 * Describes an element. The attribute `key` identifies it among its siblings across updates.
 * @param {string} selector a tag with optional classes, such as "p.muted"
 * @param {Attributes} attributes
 * @param {Content[]} content
 * @returns {Tree}
 */
export function h(selector, attributes = {}, ...content) {
  const [tag, ...classes] = selector.split(".");
  const children = content.flat().flatMap((child) => {
    if (!child) return [];
    return [typeof child === "string" ? escapeText(child, tag === "pre") : child];
  });
  return { tag, attributes: { class: classes.join(" ") || null, ...attributes }, children };
}

/** Makes an element's children match `trees`. @param {Element} root @param {Tree[]} trees */
export function render(root, trees) {
  const selection = getSelection();
  const range = selection?.rangeCount ? selection.getRangeAt(0) : null;
  patchChildren(root, trees, range?.collapsed ? null : range);
}

/** @param {Element} parent @param {(Tree | string)[]} trees @param {Range | null} selected */
function patchChildren(parent, trees, selected) {
  const unused = new Map([...parent.childNodes].map((node) => [keys.get(node) ?? node, node]));
  /** @type {Map<string, number>} */
  const counts = new Map();
  const nodes = trees.map((tree) => {
    const kind =
      typeof tree === "string" ? "" : `${tree.tag} ${tree.attributes.key ?? tree.attributes.class}`;
    counts.set(kind, (counts.get(kind) ?? 0) + 1);
    const key = `${kind} ${counts.get(kind)}`;
    const node = unused.get(key) ?? create(tree);
    unused.delete(key);
    keys.set(node, key);
    if (typeof tree !== "string") patchElement(/** @type {Element} */ (node), tree, selected);
    else if (node.nodeValue !== tree && !selected?.intersectsNode(node)) node.nodeValue = tree;
    return node;
  });
  for (const node of unused.values()) node.remove();
  // Moving a node would clear its focus and selection, so its siblings move around it.
  /** @type {Node | null} */
  let next = null;
  for (const node of nodes.reverse()) {
    const isPlaced = node.parentNode === parent && node.nextSibling === next;
    if (!isPlaced && !node.contains(document.activeElement) && !selected?.intersectsNode(node)) {
      parent.insertBefore(node, next);
    }
    next = node;
  }
}

/** @param {Tree | string} tree */
function create(tree) {
  if (typeof tree === "string") return document.createTextNode(tree);
  return SVG_TAGS.has(tree.tag)
    ? document.createElementNS("http://www.w3.org/2000/svg", tree.tag)
    : document.createElement(tree.tag);
}

/** @param {Element} element @param {Tree} tree @param {Range | null} selected */
function patchElement(element, { attributes, children }, selected) {
  for (const [name, value] of Object.entries(attributes)) {
    if (name === "key") continue;
    if (name === "value" && element instanceof HTMLInputElement) {
      if (element.value !== value) element.value = `${value}`;
    } else if (value === false || value === null || value === undefined) {
      element.removeAttribute(name);
    } else {
      const text = escapeText(`${value}`);
      if (element.getAttribute(name) !== text) element.setAttribute(name, text);
    }
  }
  patchChildren(element, children, selected);
}
