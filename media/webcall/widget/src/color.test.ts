import assert from "node:assert/strict";
import { test } from "node:test";
import { contrast, palette } from "./color";

test("contrast is that of WCAG", () => {
  assert.equal(contrast([0, 0, 0], [255, 255, 255]).toFixed(2), "21.00");
  assert.equal(contrast([255, 255, 255], [118, 118, 118]).toFixed(2), "4.54");
});

test("text is readable with any colour", () => {
  for (let i = 0; i < 4096; i++) {
    const brand = [i >> 8, (i >> 4) & 15, i & 15].map((c) => 17 * c);
    const colors = palette(brand);
    for (const [text, ground] of [["on-brand", "brand"], ["accent-light", "tint-light"], ["accent-dark", "tint-dark"]] as const) {
      assert.ok(contrast(colors[text] ?? [], colors[ground] ?? []) >= 4.5, `${text} of ${brand.join()}`);
    }
  }
});
