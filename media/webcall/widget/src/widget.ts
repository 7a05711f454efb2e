// Puts a widget on the page, ties it to the page's life cycle, and gives the site its API.

import type { Options, Widget } from "./api";
import { warn } from "./browser";
import { Controller } from "./controller";
import { check } from "./options";
import { Seat } from "./seat";
import { folder } from "./service";

const REFRESH = 30_000;

/** source is the script's URL. life is aborted when the widget is gone for good. */
export function mount(options: Options, source: string, tag?: Element, life = new AbortController()): Widget {
  const element = document.createElement("bellwether-call");
  const controller = new Controller(element, options, options.url ? folder(options.url) : new URL(".", source).href);
  const { service, view } = controller;
  const seat = new Seat(element, controller, life, tag);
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
  // A slow page of the site keeps the call, and a closed tab soon ends it. Without pageswap, either may be the case.
  let swapped = false;
  listen("pageswap", ({ activation }) => (swapped = !!activation));
  const suspend = () => {
    if (seat.destroyed) return life.abort();
    controller.suspend(!swapped && "onpageswap" in window);
    swapped = false;
  };
  listen("pagehide", suspend);
  // When a site's last tab closes, Firefox aborts one script (dom.abort_script_on_child_shutdown). The next listener runs.
  listen("pagehide", () => suspend());
  listen("pageshow", ({ persisted }) => persisted && seat.takeCall());
  document.addEventListener("visibilitychange", refresh, { signal });
  navigator.mediaDevices?.addEventListener("devicechange", () => view.call.devicesChanged(), { signal });
  signal.onabort = () => clearInterval(timer);

  const place = () => {
    seat.take();
    refresh();
  };
  if (document.body) place();
  else listen("DOMContentLoaded", place);

  const open = (show: () => void) => {
    if (seat.destroyed || signal.aborted) return warn("the widget is destroyed");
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
    destroy: () => seat.destroy(),
  };
}
