// A client id is any bytes. JSON has those that are not UTF-8 in client_id_base64.

const maxShown = 128;

const encode = (s) => [...new TextEncoder().encode(s)];
const decode = (base64) => [...atob(base64)].map((b) => b.charCodeAt(0));
const hex = (prefix, bytes) => bytes.map((b) => prefix + b.toString(16).padStart(2, "0")).join("");

// idOf returns the id for people. What cannot be seen is written as \xff, so that one client cannot pass for another.
export function idOf(c) {
  const id = c.client_id_base64
    ? atob(c.client_id_base64).replace(/[^ -~]|[\\']/g, (b) => hex("\\x", [b.charCodeAt(0)]))
    : c.client_id.replace(/[\p{C}\p{Zl}\p{Zp}\\']/gu, (r) => hex("\\x", encode(r)));
  return id.length > maxShown ? "…" + id.slice(-maxShown) : id;
}

// idQuery returns the parameter that names exactly this client.
export const idQuery = (c) => "client_id=" + (c.client_id_base64 ? hex("%", decode(c.client_id_base64)) : encodeURIComponent(c.client_id));
