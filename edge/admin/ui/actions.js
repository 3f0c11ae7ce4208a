// What an operator can change. Each function asks first, and calls done after the change.

import { access, change, endpointPath, get, nodePath, token } from "./api.js";
import { idOf, idQuery } from "./clientid.js";
import { ask, choice, edgeChoice, timeField } from "./dialog.js";
import { el, text } from "./dom.js";
import { drainForecast } from "./forecast.js";
import { clock, endpointLabel } from "./format.js";
import { inService } from "./nodes.js";

// targetChoice offers the whole node of an endpoint that has one. The row of a node with several ports leaves no choice.
function targetChoice(u, e) {
  const which = e.node && !e.children && choice("Affected endpoints", { node: [`all endpoints of node ${e.node}, in all upstreams`], one: ["this endpoint only"] });
  const isNode = () => Boolean(e.children || (which && which.is("node")));
  return {
    element: which?.element, isNode, label: e.children ? e.node : endpointLabel(e),
    path: (action) => (isNode() ? nodePath(e.node, action) : endpointPath(u.name, e.address, action)),
  };
}

export function drain(drains, u, e, done) {
  const calls = u.protocol === "grpc", over = drainTime(), edges = edgeChoice(drains), target = targetChoice(u, e);
  const clients = choice("Connected clients", { move: ["move them to other endpoints over ", over.element], keep: ["keep them until they disconnect"] });
  const forecast = drainForecast({ quiet: calls }), effect = el("p"), warning = el("p");
  function changed() {
    const whole = target.isNode(), what = calls ? "calls" : "connections";
    const last = !u.removed && !u.endpoints.some((o) => (whole ? o.node !== e.node : o.address !== e.address) && inService(o));
    text(effect, (whole ? `Node ${e.node} will get no new ${what} in any upstream.` : `Upstream ${u.name} will send no new ${what} to this endpoint.`)
      + (calls ? " Open calls will finish." : ""));
    text(warning, last ? `▲ No other ${whole ? "node" : "endpoint"} of this upstream is in use, so ${calls ? "no server will get the calls" : "clients will be refused"}.` : "");
    warning.hidden = !last;
    warning.classList.toggle("warn", last);
    forecast.update(`${target.path("drain/forecast")}?local=${edges.local()}`, clients.is("keep"), last && u.name);
  }
  ask({
    title: `Drain ${target.label}?`,
    parts: [
      effect,
      warning,
      target.element,
      edges.element,
      !calls && clients.element,
      forecast.element,
      "To end the drain, press Enable. " + howTheyReturn(u),
    ],
    button: () => (calls || clients.is("keep") ? "Drain" : "Drain and move clients"),
    changed,
    submit: () => change("POST", `${target.path("drain")}?local=${edges.local()}&${clients.is("keep") ? "keep=true" : "over=" + over.read()}`),
    done,
  });
}

export function enable(drains, u, e, done) {
  const edges = edgeChoice(drains), target = targetChoice(u, e);
  const effect = e.gone ? "This endpoint is gone, and gets no clients until it is listed or discovered again."
    : `Upstream ${u.name} will use this ${e.children ? "node" : "endpoint"} again. ${howTheyReturn(u)}`;
  ask({
    title: `Enable ${target.label}?`,
    parts: [effect, target.element, edges.element],
    button: () => "Enable",
    submit: () => change("POST", `${target.path("enable")}?local=${edges.local()}`),
    done,
  });
}

function howTheyReturn(u) {
  if (u.rebalances) return `${u.protocol === "grpc" ? "Calls" : "Clients"} return to it automatically.`;
  return "Clients return to it only when they reconnect." + (u.endpoints.length > 1 ? " To move connected clients back, press Rebalance." : "");
}

export function rebalance(drains, u, done) {
  const over = drainTime(), edges = edgeChoice(drains);
  ask({
    title: `Rebalance ${u.name}?`,
    parts: ["Clients are moved from endpoints that have more than their share to the other endpoints.", el("label", {}, "Move them over ", over.element), edges.element],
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

// disconnect and blockByID give done a message, and in gone the idQuery of a client that was disconnected.
export function disconnect(drains, c, done) {
  const time = timeField("1h"), edges = edgeChoice(drains);
  const then = choice("Afterwards", { kick: ["let the client connect again"], block: ["block the client for ", time.element] });
  edges.element.hidden = true;
  then.element.oninput = () => (edges.element.hidden = then.is("kick"));
  ask({
    title: `Disconnect ${idOf(c)}?`,
    parts: ["This closes all connections with this client id on this edge.", then.element, edges.element],
    button: () => (then.is("kick") ? "Disconnect" : "Disconnect and block"),
    submit: () => (then.is("kick") ? kick(c) : block(c, time, edges)),
    done,
  });
}

// blockByID is for a client that need not be connected.
export function blockByID(drains, typed, done) {
  const id = el("input", { type: "text", value: typed, required: true, autocomplete: "off", autocapitalize: "off", spellcheck: "false" });
  const time = timeField("1h"), edges = edgeChoice(drains);
  ask({
    title: "Block a client?",
    parts: ["The client is disconnected, and its connections are refused until the block expires.", el("label", {}, "Client id ", id), el("label", {}, "Block it for ", time.element), edges.element],
    button: () => "Block",
    submit: () => block({ client_id: id.value }, time, edges),
    done,
  });
}

async function kick(c) {
  const { kicked } = await change("DELETE", "api/v1/connections?" + idQuery(c));
  return { gone: idQuery(c), message: `${idOf(c)} ${kicked ? "was disconnected" : "was no longer connected"}.` };
}

async function block(c, time, edges) {
  const result = await change("POST", `api/v1/blocked?${idQuery(c)}&for=${time.read()}&local=${edges.local()}`);
  const warning = result.assigned ? " EMQX assigned this client id, so the client may return with a different one. To prevent that, add its address to the listener's deny list." : "";
  return { gone: idQuery(c), message: `${idOf(c)} is blocked until ${clock(new Date(result.block.until))}.${warning}` };
}

export function reload(done) {
  ask({
    title: "Reload the configuration?",
    parts: ["mqedge reads and checks the configuration file. If the file has an error, nothing changes. Connections stay open."],
    button: () => "Reload",
    submit: () => change("POST", "api/v1/reload"),
    done,
  });
}

export function askToken(done) {
  const field = el("input", { type: "password", id: "token-text", autocomplete: "off", required: true });
  ask({
    title: "Enter the token",
    parts: [
      "Enter the token in admin.token_file, or the one in admin.read_token_file, which can only read.",
      "It is stored until you close this tab. The admin address has no TLS, so use a tunnel if you reach it over a network.",
      el("label", {}, "Token ", field),
    ],
    button: () => "Use token",
    submit: async () => {
      const t = field.value.trim();
      if (!/^[\x21-\x7e]+$/.test(t)) throw new Error("A token may only contain printable ASCII characters, and no spaces.");
      const answer = await access(t).catch((err) => {
        if (err.status !== 401) throw err;
        return { allowed: false };
      });
      if (!answer.allowed && !answer.read_token) throw new Error("This is not the token in admin.token_file or admin.read_token_file.");
      token.set(t);
      field.value = "";
    },
    done,
  });
}
