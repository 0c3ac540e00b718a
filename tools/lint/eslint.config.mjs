// The patterns are relative to the repository root, where linters.py runs ESLint with `--config`.
import js from "@eslint/js";
import { defineConfig, globalIgnores } from "eslint/config";
import globals from "globals";
import ts from "typescript-eslint";

export default defineConfig(
  globalIgnores(["bindings/node/lib", "bindings/node/src/generated"]),
  js.configs.recommended,
  { languageOptions: { globals: globals.node } },
  { files: ["cli/**"], languageOptions: { globals: globals.browser } },
  {
    files: ["bindings/node/src/**/*.ts"],
    extends: [ts.configs.recommendedTypeChecked],
    languageOptions: { parserOptions: { projectService: true, tsconfigRootDir: process.cwd() } },
  },
);
