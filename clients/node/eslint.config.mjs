import js from '@eslint/js';
import { defineConfig } from 'eslint/config';
import typescript from 'typescript-eslint';

export default defineConfig(
  { ignores: ['**/dist', '**/generated'] },
  js.configs.recommended,
  { files: ['**/*.mjs'], languageOptions: { globals: Object.fromEntries(['AbortController', 'Buffer', 'console', 'performance', 'process'].map((name) => [name, 'readonly'])) } },
  {
    files: ['**/*.ts', '**/*.mts'],
    extends: [typescript.configs.recommendedTypeChecked],
    languageOptions: { parserOptions: { projectService: true } },
  },
);
