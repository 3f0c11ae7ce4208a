// Requests to the address that this page came from.

// The timeouts are in milliseconds. mqedge responds to a change only after it has written the state file, which is slow on a busy disk.
const readTimeout = 5000;
const changeTimeout = 30000;
const kept = "mqedge-token";

export const token = {
  get: () => sessionStorage.getItem(kept) || "",
  set: (t) => (t ? sessionStorage.setItem(kept, t) : sessionStorage.removeItem(kept)),
};

// Refused is an answer that is an error; problems are its details.
export class Refused extends Error {
  constructor(status, message, problems) {
    super(message);
    this.status = status;
    this.problems = problems || [];
  }
}

async function call(method, path, headers = authorization()) {
  const signal = AbortSignal.timeout(method === "GET" ? readTimeout : changeTimeout);
  const answer = await fetch(path, { method, headers, cache: "no-store", signal, redirect: "error" });
  let body;
  try {
    body = await answer.json();
  } catch {
    throw new Refused(answer.status, `the response with status ${answer.status} does not come from mqedge's API`);
  }
  if (!answer.ok) throw new Refused(answer.status, body.error || `mqedge responded with status ${answer.status}`, body.problems);
  return { body, headers: answer.headers };
}

export const get = async (path, headers) => (await call("GET", path, headers)).body;

// list is get for a list that may be incomplete.
export async function list(path) {
  const { body, headers } = await call("GET", path);
  const number = (name) => Number(headers.get(name));
  return { items: body, total: number("X-Total-Count"), unidentified: number("X-Unidentified-Count"), otherEdges: number("X-Other-Edges") };
}

function authorization() {
  const t = token.get();
  return t ? { Authorization: "Bearer " + t } : {};
}

// access is whether changing calls are allowed with the stored token, or with t.
export const access = (t) => get("api/v1/access", t == null ? undefined : { Authorization: "Bearer " + t });

// change makes a changing call. A token that is no longer valid is forgotten.
export async function change(method, path) {
  try {
    return (await call(method, path)).body;
  } catch (err) {
    if (err.name === "TimeoutError") {
      throw new Error(`mqedge has not responded within ${changeTimeout / 1000} s. The change may still take effect.`);
    }
    if (err.status !== 401) throw err;
    token.set("");
    throw new Error("The token in admin.token_file has changed. Close this dialog and enter the new token.");
  }
}

export const nodePath = (node, action) => `api/v1/nodes/${encodeURIComponent(node)}/${action}`;

export function endpointPath(upstream, address, action) {
  return `api/v1/upstreams/${encodeURIComponent(upstream)}/endpoints/${encodeURIComponent(address)}/${action}`;
}
