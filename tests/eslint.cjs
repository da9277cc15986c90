// The rules of `tests/lint scripts` for JavaScript.
const { configs } = require("@eslint/js");
const globals = require("globals");

module.exports = [
  configs.recommended,
  { languageOptions: { globals: { ...globals.node, ...globals.browser } } },
  // A page's scripts are joined into one and share their names. tsc finds those that are undefined.
  {
    files: ["tools/playground/page/*.js", "tools/logs/pages/*.js"],
    languageOptions: { sourceType: "script" },
    rules: { "no-undef": "off", "no-redeclare": "off", "no-unused-vars": ["error", { vars: "local" }] },
  },
];
