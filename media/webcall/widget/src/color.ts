// Derives from a site's colour the widget's others, so that all text has the contrast of WCAG 1.4.3.

/** Red, green and blue, from 0 to 255. */
export type Color = number[];

const WHITE = [255, 255, 255];
const BLACK = [0, 0, 0];
/** --surface of the dark theme. */
const DARK = [28, 34, 41];

function luminance(color: Color): number {
  const [r = 0, g = 0, b = 0] = color.map((c) => (c <= 10 ? c / 255 / 12.92 : ((c / 255 + 0.055) / 1.055) ** 2.4));
  return 0.2126 * r + 0.7152 * g + 0.0722 * b;
}

export function contrast(a: Color, b: Color): number {
  const ratio = (luminance(a) + 0.05) / (luminance(b) + 0.05);
  return Math.max(ratio, 1 / ratio);
}

const mix = (from: Color, to: Color, share: number) => from.map((c, i) => Math.round(c + ((to[i] ?? 0) - c) * share));
const darker = (color: Color) => mix(color, BLACK, 0.05);
/** Mixing with white alone would turn a colour grey. */
const lighter = (color: Color) => color.map((c) => Math.min(255, Math.round(c * 1.05) + 4));

/** Returns the custom properties of widget.css. */
export function palette(brand: Color): Record<string, Color> {
  const colors: Record<string, Color> = { brand, "on-brand": contrast(brand, WHITE) >= 4.5 ? WHITE : BLACK };
  for (const [theme, surface, shift] of [["light", WHITE, darker], ["dark", DARK, lighter]] as const) {
    let accent = brand;
    // The margin over 4.5 is for the tint.
    while (contrast(accent, surface) < 6) accent = shift(accent);
    colors[`accent-${theme}`] = accent;
    colors[`tint-${theme}`] = mix(surface, accent, 0.12);
    colors[`edge-${theme}`] = contrast(brand, surface) < 1.5 ? accent : brand;
  }
  return colors;
}
