// Keeps a widget in a page that replaces its parts, as Turbo and React do. The call belongs to the
// tab: it stays in view, and goes to the widget that succeeds its own.

import type { Controller } from "./controller";
import type { Phone } from "./phone";

/** How long the call of a destroyed widget waits for a successor. */
const SUCCESSION = 2000;

/** A page may run the script several times, so the seats are listed in its window. */
const seats = () => ((window as unknown as Record<symbol, Set<Seat> | undefined>)[Symbol.for("bellwether-call")] ??= new Set());

export class Seat {
  destroyed = false;

  /** Is lost with the body, but not when the site removes only the widget. */
  private readonly marker = document.createComment("");
  private readonly observer = new MutationObserver(() => this.tend());
  /** The widget has put itself back into a new body. */
  private returned = false;
  /** The widget is in the page only for its call; parent is where it was. */
  private lodging?: { parent: ParentNode | null };

  constructor(
    private readonly element: HTMLElement,
    private readonly controller: Controller,
    private readonly life: AbortController,
    private readonly tag?: Element,
  ) {
    controller.ontick = () => this.tend();
    element.addEventListener("bellwether-state", () => this.tend());
    life.signal.addEventListener("abort", () => {
      controller.phone?.client.hangUp();
      seats().delete(this);
      this.observer.disconnect();
      this.marker.remove();
      element.remove();
    });
  }

  /** Puts the widget into the page. */
  take(): void {
    const { element, tag } = this;
    if (this.controller.options.inline && tag && document.body.contains(tag)) tag.after(element);
    else document.body.append(element);
    this.watch();
    this.takeCall();
    seats().add(this);
  }

  /** Takes the call of a predecessor in this page, or else that of the tab's previous page. */
  takeCall(): void {
    const { controller } = this;
    const others = [...seats()].filter((other) => other !== this && other.controller.service.home === controller.service.home);
    const phone = others.map((other) => other.giveWay(controller.draftKey)).find(Boolean);
    if (phone) controller.adopt(phone);
    else controller.restore(!others.some((other) => other.controller.live));
  }

  destroy(): void {
    const { controller, life } = this;
    if (!controller.live) return life.abort();
    this.destroyed = true;
    this.element.remove();
    controller.phone?.park();
    setTimeout(() => life.abort(), SUCCESSION);
  }

  /** Returns the call for a new widget, if that succeeds this one. */
  private giveWay(draftKey: string): Phone | undefined {
    this.tend();
    const replaced = this.returned && !this.tag && this.controller.draftKey === draftKey;
    const phone = this.destroyed || this.lodging || replaced ? this.controller.handOver() : undefined;
    if (this.destroyed || replaced) this.life.abort();
    this.tend();
    return phone;
  }

  private watch(): void {
    document.body.append(this.marker);
    this.observer.disconnect();
    for (const node of [document.documentElement, document.body]) this.observer.observe(node, { childList: true });
    // Turbo restores a copy of a page, in which the element is empty.
    for (const copy of document.querySelectorAll("bellwether-call")) if (!copy.shadowRoot) copy.remove();
  }

  private tend(): void {
    const { element, controller, tag, lodging } = this;
    const { live, phone, panel, options } = controller;
    if (this.destroyed || !seats().has(this) || !document.body) return;
    if (lodging && !phone && !panel) {
      element.remove();
      lodging.parent?.append(element);
      element.toggleAttribute("data-inline", !!options.inline);
      this.lodging = undefined;
    }
    const newBody = !this.marker.isConnected;
    if (newBody) this.watch();
    if (element.isConnected) return;
    // A tag in the head is on every page, and so is a widget that a module has left to itself.
    if (newBody && (tag ? tag.isConnected : !options.inline)) {
      this.returned = true;
    } else if (live) {
      this.lodging ??= { parent: element.parentNode };
      element.removeAttribute("data-inline");
    } else {
      if (tag && !tag.isConnected) this.life.abort();
      return;
    }
    document.body.append(element);
    if (live) phone?.moveTo();
  }
}
