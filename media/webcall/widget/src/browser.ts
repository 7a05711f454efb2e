// The clock, the sockets and the HTTP requests of a browser.

import type { Options } from "./api";
import type { Platform } from "./link";
import type { Http } from "./service";

/** Tells the site's developer. */
export const warn = (...words: unknown[]) => console.warn("bellwether-call:", ...words);

export const browser: Platform & Http = {
  now: () => performance.now(),
  after(ms, run) {
    const timer = setTimeout(run, ms);
    return () => clearTimeout(timer);
  },
  connect(uri, events) {
    try {
      const socket = new WebSocket(uri);
      socket.onopen = () => events.open();
      socket.onmessage = ({ data }) => typeof data === "string" && events.message(data);
      socket.onclose = socket.onerror = () => events.close();
      return socket;
    } catch (error) {
      warn("connect:", error);
      setTimeout(() => events.close());
      return { send() {}, close() {}, bufferedAmount: 0 };
    }
  },
  randomId: () => Array.from(crypto.getRandomValues(new Uint8Array(12)), (b) => b.toString(16).padStart(2, "0")).join(""),
  async request(url, timeout, body) {
    const abort = new AbortController();
    setTimeout(() => abort.abort(), timeout);
    try {
      const response = await fetch(url, { method: body ? "POST" : "GET", body, signal: abort.signal, cache: "no-store" });
      return { status: response.status, body: (await response.text()).trim() };
    } catch {
      return { status: 0, body: "" };
    }
  },
};

export async function visitorToken({ visitor, visitorUrl }: Options): Promise<string | undefined> {
  if (!visitorUrl) return visitor;
  const { status, body } = await browser.request(visitorUrl, 5000);
  return (status < 300 && body) || undefined;
}

/** Query and fragment are left out, since they may hold secrets. */
export const pageUrl = () => `${location.protocol}//${location.host}${location.pathname}`.slice(0, 256);
