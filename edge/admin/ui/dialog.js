// The dialog that asks before something is changed, and its parts.

import { $, el } from "./dom.js";

// ask shows the dialog. It stays open with the error if submit throws; else it closes, and done gets the result.
// The label of the button is a function, because it may depend on what was chosen. The optional changed is called at first, and after
// every input.
export function ask({ title, parts, button, changed, submit, done }) {
  const dialog = $("dialog"), form = dialog.querySelector("form"), error = dialog.querySelector(".error"), go = dialog.querySelector("[type=submit]");
  $("dialog-title").textContent = title;
  $("dialog-parts").replaceChildren(...parts.filter(Boolean).map((p) => (typeof p === "string" ? el("p", {}, p) : p)));
  error.replaceChildren();
  dialog.querySelector(".cancel").onclick = () => dialog.close();
  form.oninput = () => {
    go.textContent = button();
    changed?.();
  };
  form.oninput();
  let busy = false; // a disabled button would lose the focus
  const onsubmit = async (e) => {
    e.preventDefault();
    if (busy) return;
    busy = true;
    error.replaceChildren();
    try {
      const result = await submit();
      if (form.onsubmit === onsubmit) dialog.close(); // unless it asks something else by now
      done(result);
    } catch (err) {
      error.replaceChildren(err.message, err.problems?.length ? el("ul", {}, ...err.problems.map((p) => el("li", {}, p))) : "");
    }
    busy = false;
  };
  form.onsubmit = onsubmit;
  dialog.showModal();
}

// choice is a group of radio buttons, the first one chosen. Options has the content of each value's label.
export function choice(legend, options) {
  const labels = Object.entries(options).map(([value, content], i) => {
    const radio = el("input", { type: "radio", name: legend, value, checked: i === 0 });
    const label = el("label", { class: "check" }, radio, ...content);
    label.oninput = () => (radio.checked = true); // typing a time chooses its option
    return label;
  });
  const element = el("fieldset", {}, el("legend", {}, legend), ...labels);
  return { element, is: (value) => element.querySelector(":checked").value === value };
}

// timeField reads a time. As on the command line, a number is seconds.
export function timeField(value) {
  const element = el("input", { type: "text", name: "time", value, size: 8, "aria-label": "Duration, such as 30s, 5m or 1h", autocomplete: "off", spellcheck: "false" });
  const read = () => {
    const time = element.value.trim().replace(/^[\d.]+$/, "$&s");
    if (!/^(\d+(\.\d+)?(ms|s|m|h))*$/.test(time)) throw new Error(`“${element.value}” is not a duration. Enter a value such as 30s, 5m or 1h.`);
    return time;
  };
  return { element, read };
}

// edgeChoice says which edges a change affects, and offers this edge alone. Drains is that part of the status.
export function edgeChoice(drains) {
  if (drains.on !== "all edges") return { element: el("p", {}, "This affects this edge only."), local: () => false };
  const reached = drains.edges.join(", "), missed = [...drains.unreachable ?? [], ...drains.independent ?? []].join(", ");
  const shared = missed ? `${reached}, but not ${missed} (unreachable, or not sharing commands)` : `all edges: ${reached}`;
  const where = choice("Affected edges", { all: [shared], local: [`this edge only: ${drains.edges[0]}`] });
  return { element: where.element, local: () => where.is("local") };
}
