// The clock, the sockets and the HTTP requests of a browser.

import type { Platform } from "./link";

export const browser: Platform = {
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
      console.warn("bellwether-call: connect:", error);
      setTimeout(() => events.close());
      return { send() {}, close() {}, bufferedAmount: 0 };
    }
  },
  randomId: () => Array.from(crypto.getRandomValues(new Uint8Array(12)), (b) => b.toString(16).padStart(2, "0")).join(""),
};

/** Returns the body, or undefined after any failure. */
export async function get(url: string, timeout: number): Promise<string | undefined> {
  const abort = new AbortController();
  setTimeout(() => abort.abort(), timeout);
  try {
    const response = await fetch(url, { signal: abort.signal, cache: "no-store" });
    return response.ok ? (await response.text()).trim() : undefined;
  } catch {
    return undefined;
  }
}

export async function iceServers(base: string): Promise<RTCIceServer[]> {
  try {
    return (JSON.parse((await get(`${base}config`, 1500)) ?? "") as { ice_servers?: RTCIceServer[] }).ice_servers ?? [];
  } catch {
    return [];
  }
}
