// Keeps a call in sessionStorage, so that the next page of the tab can resume the call.

import type { Call } from "./client";

/** No proxy waits longer for a page. */
const MAX_AGE = 90_000;

export interface Line {
  id: string;
  from: "agent" | "visitor";
  text: string;
  undelivered?: boolean;
}

export interface Saved {
  call: Call;
  muted: boolean;
  cameraOff: boolean;
  deviceIds: { audio?: string; video?: string; speaker?: string };
  /** When the agent answered, in ms since 1970. */
  started?: number;
  chat: Line[];
  unread: number;
}

const key = (base: string) => `bellwether-call ${base}`;

/** Forgets the stored call if saved is undefined. */
export function save(base: string, saved?: Saved): void {
  try {
    if (saved) sessionStorage.setItem(key(base), JSON.stringify({ ...saved, at: Date.now() }));
    else sessionStorage.removeItem(key(base));
  } catch {
    // Without storage a call works, but does not outlive the page.
  }
}

export function load(base: string): Saved | undefined {
  try {
    const saved = JSON.parse(sessionStorage.getItem(key(base)) ?? "") as Saved & { at: number };
    return saved.call.token && saved.deviceIds && Array.isArray(saved.chat) && Date.now() - saved.at < MAX_AGE ? saved : undefined;
  } catch {
    return undefined;
  }
}
