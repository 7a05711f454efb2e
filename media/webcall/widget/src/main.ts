// Reads the attributes of the script tag and puts the widget on the page.

import { adopt, set } from "./dom";
import pageCss from "./page.css";
import { Phone } from "./phone";
import { load, type Saved } from "./store";
import { language } from "./strings";
import { View } from "./view";

/** Cuts a text to the protocol's limit for short fields. */
const short = (text?: string) => text && [...text].slice(0, 256).join("");

function mount(script: HTMLScriptElement): void {
  const data = script.dataset;
  const flag = (name: string) => data[name] !== undefined && data[name] !== "false";
  const base = new URL(".", script.src).href;
  const host = document.createElement("bellwether-call");
  set(host, "data-theme", data.theme);
  set(host, "data-inline", flag("inline") ? "" : undefined);

  const lang = language([data.lang, document.documentElement.lang, ...navigator.languages]);
  const view = new View(host, { lang, label: data.label || undefined, video: flag("video") }, (video) => {
    const call = {
      id: "",
      group: short(data.group) || "default",
      agent: data.agent,
      from: short(data.name),
      subject: short(data.subject),
      video,
      frames: data.transport === "websocket",
    };
    start({ call, muted: false, cameraOff: false, deviceIds: {}, chat: [], unread: 0 });
  });

  function start(saved: Saved): void {
    const phone = new Phone({ base, processing: data.processing !== "off", visitor: data.visitor, visitorUrl: data.visitorUrl }, saved, view);
    view.show(phone);
    phone.client.start();
    let ticks = 0;
    const timer = setInterval(() => {
      // A site that removes the widget must not leave the microphone open with no way to hang up.
      if (!host.isConnected) phone.client.hangUp();
      if (phone.client.over) clearInterval(timer);
      if (++ticks % 20 === 0) phone.persist();
      view.renderTimer();
    }, 250);
  }

  if (flag("inline") && document.body.contains(script)) script.after(host);
  else document.body.append(host);
  addEventListener("online", () => view.phone?.client.networkChanged());
  addEventListener("offline", () => view.render());
  addEventListener("pagehide", () => view.phone?.persist());

  // Of several widgets on a page, only the first resumes the stored call.
  const saved = load(base);
  if (saved && !document.querySelector("bellwether-call:not([data-state=idle])")) start(saved);
}

const script = document.currentScript;
if (script instanceof HTMLScriptElement) {
  // The CSP of the node's own page forbids inline styles, so the script styles that page.
  const ownPage = document.documentElement.hasAttribute("data-bellwether-page");
  if (ownPage) adopt(document, pageCss);
  if (!ownPage || script.dataset.group) {
    if (document.body) mount(script);
    else addEventListener("DOMContentLoaded", () => mount(script));
  }
}
