// Making and changing elements. Text is never interpreted as markup.

export const $ = (id) => document.getElementById(id);

export function el(tag, attributes, ...children) {
  const e = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes || {})) {
    if (value == null || value === false) continue;
    if (name === "onclick") e.addEventListener("click", value);
    else e.setAttribute(name, value === true ? "" : value);
  }
  e.append(...children.filter((c) => c != null && c !== "").map(printable));
  return e;
}

// printable spells out control and format characters in a string. A bidirectional override in a user name would reverse the text after it.
function printable(s) {
  return typeof s === "string" ? s.replace(/(?![\n\t])[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu, (c) => `\\u{${c.codePointAt(0).toString(16)}}`) : s;
}

// text sets the text of an element if it differs.
export function text(e, s) {
  const shown = printable(s);
  if (e.textContent !== shown) e.textContent = shown;
}

export function className(e, s) {
  if (e.className !== s) e.className = s;
}

// glyphs distinguish states without colour.
const glyphs = { ok: "●", warn: "▲", bad: "✕", drain: "◐", open: "○", info: "·" };

// state is a mark, a word, and why.
export function state(level, word, why) {
  return { level, word, why: why || "", key: `${level}|${word}|${why}` };
}

export function showState(cell, s) {
  if (cell.dataset.key === s.key) return;
  cell.dataset.key = s.key;
  cell.replaceChildren(
    el("span", { class: `state ${s.level}` }, el("span", { "aria-hidden": "true", class: "glyph" }, glyphs[s.level]), s.word),
    s.why ? el("span", { class: "why" }, s.why) : "");
}
