// What an operator can change. Each function asks first, and calls done after the change.

import { access, change, endpointPath, get, token } from "./api.js";
import { idOf, idQuery } from "./clientid.js";
import { ask, choice, edgeChoice, timeField } from "./dialog.js";
import { el } from "./dom.js";
import { clock, endpointLabel, plural } from "./format.js";

export function drain(drains, u, e, done) {
  const calls = u.protocol === "grpc", over = drainTime(), edges = edgeChoice(drains);
  const clients = choice("Its clients", { move: ["move away over ", over.element], keep: ["stay until they disconnect"] });
  const last = !u.removed && !u.endpoints.some((o) => o.address !== e.address && o.up && !o.draining && !o.absent);
  ask({
    title: `Drain ${endpointLabel(e)}?`,
    parts: [
      calls ? `It gets no new calls of upstream ${u.name}. Open calls finish.`
        : `It gets no new connections of upstream ${u.name}. It has ${plural(e.connections, "connection")} from this edge.`,
      last && el("p", { class: "warn" }, `▲ No other endpoint of this upstream is in use: ${calls ? "calls" : "clients"} will find none.`),
      edges.element,
      !calls && clients.element,
      "Afterwards, press Enable. " + howTheyReturn(u),
    ],
    button: () => (calls || clients.is("keep") ? "Drain" : "Drain and move clients"),
    submit: () => change("POST", `${endpointPath(u.name, e.address, "drain")}?local=${edges.local()}&${clients.is("keep") ? "keep=true" : "over=" + over.read()}`),
    done,
  });
}

export function enable(drains, u, e, done) {
  const edges = edgeChoice(drains);
  ask({
    title: `Enable ${endpointLabel(e)}?`,
    parts: [`Upstream ${u.name} uses it again. ${howTheyReturn(u)}`, edges.element],
    button: () => "Enable",
    submit: () => change("POST", `${endpointPath(u.name, e.address, "enable")}?local=${edges.local()}`),
    done,
  });
}

function howTheyReturn(u) {
  if (u.rebalances) return `${u.protocol === "grpc" ? "Calls" : "Clients"} return by themselves.`;
  return "Clients return as they reconnect." + (u.endpoints.length > 1 ? " To move connected ones back, press Rebalance." : "");
}

export function rebalance(drains, u, done) {
  const over = drainTime(), edges = edgeChoice(drains);
  ask({
    title: `Rebalance ${u.name}?`,
    parts: ["Endpoints with more than their share lose clients, which reconnect to the others.", el("label", {}, "Move them over ", over.element), edges.element],
    button: () => "Rebalance",
    submit: () => change("POST", `api/v1/upstreams/${encodeURIComponent(u.name)}/rebalance?local=${edges.local()}&over=${over.read()}`),
    done,
  });
}

// drainTime is a field that stands for drain.over while it is empty.
function drainTime() {
  const over = timeField("");
  get("api/v1/config").then((c) => c.drain.over).catch(() => "drain.over").then((time) => (over.element.placeholder = time));
  return over;
}

// disconnect, keepOut and letIn give done a message, and in gone the idQuery of a client that was disconnected.
export function disconnect(drains, c, done) {
  const time = timeField("1h"), edges = edgeChoice(drains);
  const then = choice("Afterwards", { kick: ["it may connect again"], block: ["keep it out for ", time.element] });
  edges.element.hidden = true;
  then.element.oninput = () => (edges.element.hidden = then.is("kick"));
  ask({
    title: `Disconnect ${idOf(c)}?`,
    parts: ["This closes all connections with this client id on this edge.", then.element, edges.element],
    button: () => (then.is("kick") ? "Disconnect" : "Disconnect and keep out"),
    submit: () => (then.is("kick") ? kick(c) : block(c, time, edges)),
    done,
  });
}

// keepOut is for a client that need not be connected.
export function keepOut(drains, typed, done) {
  const id = el("input", { type: "text", value: typed, required: true, autocomplete: "off", autocapitalize: "off", spellcheck: "false" });
  const time = timeField("1h"), edges = edgeChoice(drains);
  ask({
    title: "Keep a client out?",
    parts: ["It is disconnected, and refused until the time is over.", el("label", {}, "Client id ", id), el("label", {}, "Keep it out for ", time.element), edges.element],
    button: () => "Keep out",
    submit: () => block({ client_id: id.value }, time, edges),
    done,
  });
}

async function kick(c) {
  const { kicked } = await change("DELETE", "api/v1/connections?" + idQuery(c));
  return { gone: idQuery(c), message: `${idOf(c)} ${kicked ? "was disconnected" : "was not connected any more"}.` };
}

async function block(c, time, edges) {
  const result = await change("POST", `api/v1/blocked?${idQuery(c)}&for=${time.read()}&local=${edges.local()}`);
  const warning = result.assigned ? " Its id came from EMQX, so it may return with another. To prevent that, add its address to deny." : "";
  return { gone: idQuery(c), message: `${idOf(c)} is kept out until ${clock(new Date(result.block.until))}.${warning}` };
}

export function letIn(b, done) {
  ask({
    title: `Let ${idOf(b)} in?`,
    parts: ["It can connect again at once."],
    button: () => "Let in",
    submit: () => change("DELETE", "api/v1/blocked?" + idQuery(b)),
    done: () => done({ message: `${idOf(b)} can connect again.` }),
  });
}

export function reload(done) {
  ask({
    title: "Reload the configuration?",
    parts: ["The file is read and checked. If it has a mistake, nothing changes. Connections stay open."],
    button: () => "Reload",
    submit: () => change("POST", "api/v1/reload"),
    done,
  });
}

export function askToken(done) {
  const field = el("input", { type: "password", id: "token-text", autocomplete: "off", required: true });
  ask({
    title: "Allow changes",
    parts: [
      "Changes need the token in admin.token_file. This tab keeps it until it is closed. This address has no TLS: over a network, use a tunnel.",
      el("label", {}, "Token ", field),
    ],
    button: () => "Use token",
    submit: async () => {
      const t = field.value.trim();
      if (!/^[\x21-\x7e]+$/.test(t)) throw new Error("This is no token: it has characters that cannot be sent.");
      if (!(await access(t)).allowed) throw new Error("This is not the token in admin.token_file.");
      token.set(t);
      field.value = "";
    },
    done,
  });
}
