import assert from "node:assert/strict";
import { test } from "node:test";
import { check } from "./options";

test("attributes become options, and those of other tools are left alone", () => {
  const given = { video: "", inline: "false", processing: "off", lang: "de-AT", label: "", form: "name*, number", texts: '{"call":"Ring"}', cookieconsent: "ignore" };
  assert.deepEqual(check(given, (problem) => assert.fail(problem), true), {
    video: true, inline: false, processing: false, lang: "de-AT", label: undefined, form: ["name*", "number"], texts: { call: "Ring" },
  });
});

for (const [key, value, want] of [
  ["corner", "left", "must be bottom-right or"], ["colour", "red", "did you mean data-color?"], ["lang", "it", "must be en or"],
  ["url", "ftp://a/", "must be an http"], ["texts", "{call}", "must be JSON"], ["texts", "7", "must be an object"],
  ["texts", '{"cal":"x"}', '"cal" must be'], ["texts", '{"call":1}', '"call" must be'],
  ["form", "{}", "must be an array"], ["form", "[null]", "field 1: name"], ["form", "a a", "field 2: the name"],
  ["form", "__proto__", "field 1: the name"], ["form", "a b c d e f g h i", "at most 8"],
  ["form", '[{"name":"a","options":"b"}]', "field 1: options"], ["form", '[{"name":"a","link":"javascript:b"}]', "field 1: link"],
  ["form", '[{"name":"a","type":"b"}]', "field 1: there is no such option: type"],
] as const) {
  test(`data-${key}=${value} is reported, and the other attributes apply`, () => {
    const problems: string[] = [];
    assert.deepEqual(check({ [key]: value, group: "sales" }, (problem) => problems.push(problem), true), { group: "sales" });
    assert.ok(problems.length === 1 && problems[0]?.startsWith(`data-${key} is ignored: ${want}`), problems.join());
  });
}

test("options of the API are checked, too", () => {
  const problems: string[] = [];
  assert.deepEqual(check({ video: "yes", size: 1, lang: "it", texts: {} }, (problem) => problems.push(problem)), { lang: "it", texts: {} });
  assert.deepEqual(problems, ["video is ignored: must be true or false", "size is ignored: there is no such option"]);
});
