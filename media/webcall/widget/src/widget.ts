// Puts a widget on the page, ties it to the page's life cycle, and gives the site its API.

import type { Options, Widget } from "./api";
import { warn } from "./browser";
import { Controller } from "./controller";
import { check } from "./options";
import { folder } from "./service";

const REFRESH = 30_000;
/** How long after a click or a submit a pagehide counts as its result. */
const NAVIGATION = 15_000;

/** source is the script's URL. */
export function mount(options: Options, source: string, tag?: Element): Widget {
  const element = document.createElement("bellwether-call");
  const controller = new Controller(element, options, options.url ? folder(options.url) : new URL(".", source).href);
  const { service, view } = controller;
  const life = new AbortController();
  const { signal } = life;

  let refreshed = -Infinity;
  const refresh = () => {
    // Switching between tabs must not cost a request each time.
    if (document.hidden || !element.isConnected || controller.live || performance.now() - refreshed < REFRESH / 6) return;
    refreshed = performance.now();
    void service.refresh();
  };
  const timer = setInterval(refresh, REFRESH);
  const listen = <K extends keyof WindowEventMap>(type: K, run: (event: WindowEventMap[K]) => unknown) => addEventListener(type, run, { signal });
  listen("online", () => (controller.live ? controller.phone?.client.networkChanged() : service.refresh()));
  listen("offline", () => view.render());
  // A slow page of the site keeps the call, and a closed tab soon ends it. Firefox lacks pageswap.
  let navigated = 0;
  const navigate = (sameOrigin: unknown) => (navigated = sameOrigin ? Date.now() : 0);
  listen("pageswap", ({ activation }) => navigate(activation));
  listen("click", (event) => navigate(event.composedPath().some((node) => node instanceof HTMLAnchorElement && node.origin === location.origin)));
  listen("submit", navigate);
  const suspend = () => {
    controller.suspend(Date.now() - navigated < NAVIGATION);
    navigated = 0;
  };
  listen("pagehide", suspend);
  // When a site's last tab closes, Firefox aborts one script (dom.abort_script_on_child_shutdown). The next listener runs.
  listen("pagehide", () => suspend());
  listen("pageshow", ({ persisted }) => persisted && controller.restore());
  document.addEventListener("visibilitychange", refresh, { signal });
  navigator.mediaDevices?.addEventListener("devicechange", () => view.call.devicesChanged(), { signal });

  const place = () => {
    if (options.inline && tag && document.body.contains(tag)) tag.after(element);
    else document.body.append(element);
    controller.restore();
    refresh();
  };
  if (document.body) place();
  else listen("DOMContentLoaded", place);

  const open = (show: () => void) => {
    if (signal.aborted) return warn("the widget is destroyed");
    if (controller.live) controller.phone?.minimize(false);
    else show();
    view.takeFocus();
  };
  return {
    element,
    get state() {
      return controller.state;
    },
    get availability() {
      return service.availability;
    },
    get opens() {
      return service.opens;
    },
    call: (how) => open(() => controller.begin(how?.video ? "video" : "audio")),
    chat: () => open(() => controller.begin("chat")),
    leaveMessage: () => open(() => controller.openMessage()),
    set: (visitor) => controller.set(check(visitor, warn)),
    hangUp: () => controller.phone?.client.hangUp(),
    on(type, listener) {
      const run = (event: Event) => listener((event as CustomEvent<never>).detail);
      element.addEventListener(`bellwether-${type}`, run);
      return () => element.removeEventListener(`bellwether-${type}`, run);
    },
    destroy() {
      controller.phone?.client.hangUp();
      life.abort();
      clearInterval(timer);
      element.remove();
    },
  };
}
