import js from '@eslint/js';
import globals from 'globals';

// Paths are relative to the root of the repository, from which ESLint runs.
export default [
  { files: ['src/Barnabas.WebConsole/Assets/*.js'], ...js.configs.recommended, languageOptions: { globals: globals.browser } },
  { files: ['tests/Browser/*.js'], ...js.configs.recommended, languageOptions: { globals: { ...globals.node, ...globals.browser } } },
  { files: ['tests/Barnabas.Conformance/clients/node/*.mjs'], ...js.configs.recommended, languageOptions: { globals: globals.node } },
  { files: ['tools/site/template/public/*.js'], ...js.configs.recommended, languageOptions: { globals: globals.worker } },
];
