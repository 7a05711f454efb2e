// Builds elements, icons and styles in ways that a strict CSP and Trusted Types allow.

const handset = "M5 3.5h3.5l2 5-2.5 1.7a12 12 0 0 0 5.8 5.8l1.7-2.5 5 2v3.5a1.5 1.5 0 0 1-1.5 1.5A16 16 0 0 1 3.5 5 1.5 1.5 0 0 1 5 3.5z";
const microphone = "M9 6a3 3 0 0 1 6 0v5a3 3 0 0 1-6 0zM5.5 11a6.5 6.5 0 0 0 13 0M12 17.5V21";
const camera = "M5 6h8a2 2 0 0 1 2 2v8a2 2 0 0 1-2 2H5a2 2 0 0 1-2-2V8a2 2 0 0 1 2-2zM15 10.5l6-3v9l-6-3";
const slash = "M3 3l18 18";

const icons = {
  handset,
  microphone,
  camera,
  microphoneOff: microphone + slash,
  cameraOff: camera + slash,
  keypad: [5, 12, 19].flatMap((y) => [5, 12, 19].map((x) => `M${x - 1} ${y}a1 1 0 1 0 0-.01`)).join(""),
  chat: "M6 4h12a3 3 0 0 1 3 3v7a3 3 0 0 1-3 3h-6l-5 4v-4H6a3 3 0 0 1-3-3V7a3 3 0 0 1 3-3z",
  devices: "M3 7h10m5 0h3M3 17h3m5 0h10M13 7a2.5 2.5 0 1 0 0-.01M6 17a2.5 2.5 0 1 0 0-.01",
  send: "M12 19V5M6 11l6-6 6 6",
  close: "M6 6l12 12M18 6L6 18",
  minimize: "M6 12h12",
  expand: "M14 5h5v5M10 19H5v-5",
  check: "M5 12l5 5 9-10",
  mail: "M5 5h14a2 2 0 0 1 2 2v10a2 2 0 0 1-2 2H5a2 2 0 0 1-2-2V7a2 2 0 0 1 2-2zM3 8l9 6 9-6",
  person: "M8 8a4 4 0 1 0 0-.01M5 20a7 5 0 0 1 14 0",
  alert: "M3 12a9 9 0 1 0 0-.01M12 7.5v5M12 16v.01",
};

export type Icon = keyof typeof icons;

/** Sets an attribute; undefined removes the attribute. */
export function set(element: Element, name: string, value?: string | boolean): void {
  if (value === undefined) element.removeAttribute(name);
  else if (element.getAttribute(name) !== String(value)) element.setAttribute(name, String(value));
}

/** Leaves equal text alone, which a live region would announce again. */
export function setText(element: Element, text: string): void {
  if (element.textContent !== text) element.textContent = text;
}

export function h<K extends keyof HTMLElementTagNameMap>(
  tag: K,
  attrs: Record<string, string | undefined> = {},
  ...children: (Node | string)[]
): HTMLElementTagNameMap[K] {
  const element = document.createElement(tag);
  for (const [name, value] of Object.entries(attrs)) set(element, name, value);
  element.append(...children);
  return element;
}

export function icon(name: Icon): SVGElement {
  const namespace = "http://www.w3.org/2000/svg";
  const svg = document.createElementNS(namespace, "svg");
  set(svg, "viewBox", "0 0 24 24");
  set(svg, "aria-hidden", true);
  set(svg.appendChild(document.createElementNS(namespace, "path")), "d", icons[name]);
  return svg;
}

export function setIcon(parent: Element, name: Icon): void {
  const path = parent.querySelector("path");
  if (path) set(path, "d", icons[name]);
}

export function button(action: string, label: string, image: Icon, click: () => void): HTMLButtonElement {
  const element = h("button", { type: "button", "data-action": action, title: label }, h("i", {}, icon(image)), h("span", {}, label));
  // The second half of a double click would land on the control that took this one's place.
  element.onclick = (event) => (event.detail < 2 || !/call|start|hangup|give-up/.test(action)) && click();
  return element;
}

export function relabel(element: HTMLButtonElement, label: string, image: Icon): void {
  set(element, "title", label);
  setText(element.children[1] as Element, label);
  setIcon(element, image);
}

export const setCount = (badge: Element, count: number) => set(badge, "data-count", count > 9 ? "9+" : String(count));

/** Opens in another tab, so that the call goes on. */
export const link = (href: string, text: string) => h("a", { href, target: "_blank", rel: "noopener noreferrer" }, text);

/** Returns red, green and blue of a CSS colour. */
export function parseColor(color: string): number[] | undefined {
  const context = h("canvas").getContext("2d");
  if (!context) return undefined;
  context.fillStyle = "transparent";
  context.fillStyle = color;
  // Pixels are the last resort, since browsers falsify them against fingerprinting.
  const hex = /^#(..)(..)(..)$/.exec(context.fillStyle);
  if (hex) return hex.slice(1).map((digits) => parseInt(digits, 16));
  context.fillRect(0, 0, 1, 1);
  const pixel = [...context.getImageData(0, 0, 1, 1).data];
  return pixel.pop() ? pixel : undefined;
}

export function adopt(root: ShadowRoot, css: string): void {
  try {
    const sheet = new CSSStyleSheet();
    sheet.replaceSync(css);
    root.adoptedStyleSheets = [sheet];
  } catch {
    // Safari before 16.4 has no constructable style sheets.
    root.append(h("style", {}, css));
  }
}
