// Finding connected clients, and the list of blocked ones.

import { edgeColumn, findOnAllEdges } from "./alledges.js";
import { change, get, list } from "./api.js";
import { idOf, idQuery } from "./clientid.js";
import * as actions from "./actions.js";
import { DeviceHistory } from "./device.js";
import { ask } from "./dialog.js";
import { $, el, state, text } from "./dom.js";
import { bytes, count, endpointLabel, keepalive, plural, span } from "./format.js";
import { actionColumn, compare, Table } from "./table.js";

const limit = 25;

// Clients searches only when it is asked to, because a search looks at every connection.
export class Clients {
  constructor(page) {
    this.page = page;
    this.form = $("client-search");
    this.rows = [];
    this.searches = 0;
    this.versions = [
      ...["1.3", "1.2", "1.1", "1.0"].map((v) => this.version("tls_version", v, `TLS ${v}`, v < "1.2")),
      this.version("tls_version", "unknown", "TLS unknown"),
      this.version("tls_version", "none", "no TLS"),
      ...["5", "3.1.1", "3.1"].map((v) => this.version("mqtt_version", v, `MQTT ${v}`)),
    ];
    this.found = this.foundTable();
    this.blocked = this.blockedTable();
    this.history = new DeviceHistory();
    $("found").append(this.found.element);
    $("blocked").append(this.blocked.element);
    this.form.onsubmit = (e) => {
      e.preventDefault();
      this.search();
    };
    this.form.onreset = () => {
      this.searches++;
      this.showSearch({ result: "" });
      this.adaptForm(false);
    };
    $("all-edges").onchange = (e) => {
      this.adaptForm(e.target.checked);
      if ($("client-id").value) this.search();
    };
    $("keep-out").onclick = () => actions.blockByID(page.drains, this.form.elements.client_id_prefix.value, (result) => this.changed(result));
  }

  // adaptForm disables the filters that a search on all edges does not have.
  adaptForm(allEdges) {
    const id = $("client-id");
    for (const field of this.form.querySelectorAll("[name]")) field.disabled = allEdges && field !== id;
    id.required = allEdges;
    id.placeholder = allEdges ? "exact id" : "id or prefix";
  }

  // version adds a choice to the form, and a button that counts and lists its clients.
  version(field, value, label, insecure) {
    const number = el("b"), select = this.form.elements[field];
    const button = el("button", { type: "button", class: insecure ? "warn" : null, hidden: true, onclick: () => {
      this.form.reset();
      select.value = value;
      this.search();
    } }, `${insecure ? "▲ " : ""}${label}: `, number);
    select.append(el("option", {}, value));
    $("versions").append(button);
    return { button, number, of: (listener) => listener[field + "s"]?.[value] || 0 };
  }

  foundTable() {
    return new Table("Connected clients", [
      { label: "Client id", kind: "name", value: (c) => idOf(c) || "–" },
      edgeColumn,
      { label: "Address", kind: "text", value: (c) => c.client },
      { label: "Node", kind: "text", value: (c) => c.endpoint_node || c.endpoint_name || c.endpoint || "–" },
      { label: "Protocol", kind: "state", value: protocol },
      { label: "Encryption", kind: "state", value: (c) => state("plain", c.tls_version ? `TLS ${c.tls_version}` : "no TLS", c.tls_cipher) },
      { label: "Traffic", kind: "state", value: (c) => state("plain", `${bytes(c.bytes_in)} in`, `${bytes(c.bytes_out)} out`) },
      { label: "Age", kind: "number", value: (c) => span((this.page.now - Date.parse(c.since)) / 1000) },
      // Disconnect closes only the connections of this edge.
      actionColumn((c) => this.page.allowed() && c.client_id && !c.elsewhere && {
        verb: "Disconnect", object: idOf(c), run: () => actions.disconnect(this.page.drains, c, (result) => this.changed(result)),
      }),
    ], { stack: true });
  }

  blockedTable() {
    return new Table("Blocked clients", [
      { label: "Client or group", kind: "name", value: (b) => blockTarget(b).name },
      { label: "Expires in", kind: "text", value: (b) => span((Date.parse(b.until) - this.page.now) / 1000) },
      { label: "Blocked", kind: "state", value: (b) => state("plain", b.local || !b.by ? "on this edge" : "on all edges", b.by && `set on ${b.by}`) },
      actionColumn((b) => this.page.allowed() && { verb: "Unblock", object: blockTarget(b).name, run: () => unblock(b, (result) => this.changed(result)) }),
    ], { stack: true });
  }

  update(s, blocked) {
    $("clients").hidden = $("to-clients").hidden = !s.listeners.length;
    $("keep-out").hidden = !this.page.allowed();
    $("all-edges").parentElement.hidden = s.members.length < 2 && !$("all-edges").checked;
    for (const v of this.versions) {
      const n = s.listeners.filter((l) => l.protocol !== "grpc").reduce((sum, l) => sum + v.of(l), 0);
      v.button.hidden = !n;
      text(v.number, count(n));
    }
    this.offer(s.upstreams.filter((u) => u.protocol !== "grpc").flatMap((u) => u.endpoints));
    this.found.update(this.rows);
    $("blocked").hidden = !blocked.length;
    this.blocked.update(blocked.map((b) => ({ ...b, key: blockTarget(b).query + "|" + b.local })));
  }

  // offer lists endpoints in the form. Replacing the options would close an open list, so it is done only for a change.
  offer(endpoints) {
    const select = this.form.elements.endpoint, chosen = select.value;
    const labels = new Map(endpoints.map((e) => [e.address, endpointLabel(e)])), key = [...labels.values()].join();
    if (key === this.offered) return;
    this.offered = key;
    select.replaceChildren(select.options[0], ...[...labels].map(([value, label]) => el("option", { value }, label)));
    select.value = labels.has(chosen) ? chosen : "";
  }

  async search() {
    const mine = ++this.searches, allEdges = $("all-edges").checked;
    if (allEdges) this.showSearch({ result: "Asking the other edges…" }); // A silent edge delays the result by seconds.
    const search = allEdges ? findOnAllEdges($("client-id").value, limit) : this.findHere();
    const found = await search.catch((err) => ({ result: "The search failed: " + err.message }));
    if (mine === this.searches) this.showSearch(found); // Responses may overtake each other.
  }

  async findHere() {
    const query = new URLSearchParams(new FormData(this.form)), id = query.get("client_id_prefix");
    const { items, total, unidentified, otherEdges } = await find(query);
    let result = total ? `${total > items.length ? `${items.length} of ` : ""}${plural(total, "connection")} on this edge.`
      : "No matching client is connected to this edge. See also the refused clients.";
    if (id && otherEdges) result += ` Select “All edges” to search ${plural(otherEdges, "other edge")} too.`;
    return { rows: items, history: await this.history.fetch(id), result, unidentified };
  }

  showSearch({ rows = [], history = null, warnings = [], result, unidentified }) {
    if (!rows.length && unidentified) result += ` The client id and user name of ${plural(unidentified, "connection")} are unknown; search by address instead.`;
    this.show(rows, result);
    this.history.show(history);
    $("missing-edges").replaceChildren(...warnings.map((warning) => el("p", {}, `▲ ${warning}`)));
  }

  show(rows, result) {
    this.rows = rows.map((c) => ({ ...c, key: `${c.edge}|${c.listener}|${c.id}` })).sort((a, b) => compare(a.client_id, b.client_id));
    this.found.update(this.rows);
    $("found").hidden = !rows.length;
    text($("client-result"), result);
  }

  // changed shows the result of a dialog. That gets the focus, because the button may be gone with its row.
  changed({ message, gone }) {
    this.show(this.rows.filter((c) => c.elsewhere || idQuery(c) !== gone), message);
    $("client-result").focus();
    this.page.changed();
  }
}

function protocol(c) {
  return state("plain", `${c.protocol} ${c.mqtt_version}`.trim() || "–", c.mqtt_version && `keepalive ${keepalive(c.keepalive)}`);
}

// find makes sure that dev-7 is listed even if a thousand other ids begin with dev-7.
async function find(query) {
  const path = `api/v1/connections?${query}&limit=${limit}`, typed = query.get("client_id_prefix");
  const found = await list(path), { items, total } = found;
  if (!typed || total <= items.length) return found;
  const exact = await get(`${path}&${idQuery({ client_id: typed })}`);
  return { ...found, items: [...exact, ...items.filter((c) => c.client_id !== typed)].slice(0, limit) };
}

// blockTarget returns whom a block refuses: as a name for people, and as the parameter that ends the block.
function blockTarget(b) {
  const kinds = { client_id_prefix: "client ids beginning with", username: "user name", address: "network" };
  const field = Object.keys(kinds).find((name) => b[name]);
  if (!field) return { name: idOf(b), query: idQuery(b) };
  return { name: `${kinds[field]} ${idOf({ client_id: b[field] })}`, query: `${field}=${encodeURIComponent(b[field])}`, group: true };
}

function unblock(b, done) {
  const { name, query, group } = blockTarget(b);
  ask({
    title: `Unblock ${name}?`,
    parts: [`${group ? "These clients" : "The client"} will be able to connect again immediately.`],
    button: () => "Unblock",
    submit: () => change("DELETE", "api/v1/blocked?" + query),
    done: () => done({ message: group ? `The block of the ${name} has ended.` : `${name} can connect again.` }),
  });
}
