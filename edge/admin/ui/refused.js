// Clients that were not served: why, and what helps.

import { get } from "./api.js";
import { idOf } from "./clientid.js";
import { $, el, text } from "./dom.js";
import { clock, count, plural } from "./format.js";

const limit = 50;

const differenceFromColumn = "A listener's Refused column counts connections since the latest start or upgrade. " +
  "This list survives upgrades, and also includes refused requests and connections that an endpoint closed early.";

export class RefusedClients {
  constructor() {
    this.query = "";
    const form = $("refused-search");
    form.onsubmit = (e) => {
      e.preventDefault();
      const fields = { client_id: form.elements.client_id.value, address: form.elements.address.value.trim() };
      this.query = new URLSearchParams(Object.entries(fields).filter(([, value]) => value)).toString();
      this.refresh();
    };
  }

  // refresh shows an error in place of the list: a wrong address in the form must not stop the rest of the page.
  async refresh() {
    const query = this.query;
    let entries = [], result = "";
    try {
      const { refused, total, addresses, unidentified, tcp_listeners: unseen } = await get(`api/v1/refused?limit=${limit}&${query}`);
      entries = refused;
      if (!total) result = query ? "No refused client matches." : "No client was refused.";
      else if (total > refused.length) result = `Showing the latest ${refused.length} of ${count(total)} refused clients${from(addresses)}.`;
      else if (total > 1) result = `${count(total)} refused clients${from(addresses)}.`;
      if (total) result += " " + differenceFromColumn;
      if (unidentified) result += ` ${plural(unidentified, "refused client")} failed before sending a client id. Search by address to find those.`;
      if (unseen) result += ` mqedge cannot see the logins that a broker refuses on listeners with protocol tcp: ${unseen.join(", ")}.`;
    } catch (err) {
      result = err.message;
    }
    if (query !== this.query) return;
    text($("refused-result"), result.trim());
    $("refused-scroll").hidden = !entries.length;
    const key = JSON.stringify(entries);
    if (key !== this.shown) $("refused-list").replaceChildren(...entries.map(described));
    this.shown = key;
  }
}

// from qualifies the number of clients, because one device with random ids counts as many.
function from(addresses) {
  return addresses === 1 ? ", from 1 address" : `, from ${count(addresses)} addresses`;
}

function described(e) {
  const details = [
    ["reason", e.reason], ["listener", e.listener], ["TLS", e.tls_version], ["server name", e.server_name], ["certificate", e.common_name], ["user", e.username],
    ["node", e.endpoint_node || e.endpoint_name],
  ].filter(([, value]) => value);
  return el("li", {},
    el("time", { datetime: e.time }, clock(new Date(e.time))),
    el("code", {}, [idOf(e), e.address].filter(Boolean).join(" at ")),
    e.count > 1 ? el("span", { class: "times" }, ` ×${count(e.count)} since ${clock(new Date(e.first_time))}`) : "",
    el("p", { class: "warn" }, e.error),
    e.remedy && el("p", {}, el("b", {}, "Remedy: "), e.remedy),
    el("span", { class: "why" }, ...details.flatMap(([name, value]) => [el("span", { class: "attribute" }, name + " ", el("b", {}, value)), " "])));
}
