// Gets a hang-up to the proxy after the call is over for the visitor. The link may be
// dead unnoticed, and the agent would then stay in the call for up to a minute.

import type { Link, Platform } from "./link";
import { Search } from "./search";

const ECHO_TIMEOUT = 1000;
/** The proxy ends a call by itself that nobody resumes. */
const SEARCH_TIMEOUT = 30_000;

export interface HangUp {
  /** The call's link, which is closed in the end. */
  link?: Link;
  /** Where the call can be resumed. */
  uris: (string | undefined)[];
  resume(link: Link, ticket?: string): void;
  end(link: Link): void;
}

export function deliver(platform: Platform, hangUp: HangUp): void {
  const { link } = hangUp;
  if (!link?.isOpen) return resumeAndEnd(platform, hangUp);
  const done = (arrived: boolean) => {
    cancel();
    link.close();
    if (!arrived) resumeAndEnd(platform, hangUp);
  };
  const cancel = platform.after(ECHO_TIMEOUT, () => done(false));
  // EndCall has no reply, and nothing is echoed after it.
  const seq = link.send("KeepAlive", {});
  hangUp.end(link);
  link.events = {
    message: ({ name, attrs }) => name === "KeepAlive" && Number(attrs.seq) === seq && done(true),
    close: () => done(false),
  };
}

function resumeAndEnd(platform: Platform, hangUp: HangUp): void {
  hangUp.link?.close();
  const stop = () => {
    cancel();
    search.stop();
  };
  const cancel = platform.after(SEARCH_TIMEOUT, stop);
  const search = new Search(platform, hangUp.uris, {
    ask: (link, ticket) => hangUp.resume(link, ticket),
    found: (link) => {
      hangUp.end(link);
      link.close();
      stop();
    },
    refused: stop,
  });
  search.start();
}
