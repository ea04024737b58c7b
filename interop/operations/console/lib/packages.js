// Loads the packages that install.sh has put outside of the repository.

import { createRequire } from 'node:module';

const require = createRequire(`${process.env.CONSOLE_PACKAGES}/package.json`);

export const { chromium } = require('playwright-core');
export const axeSource = () => require('axe-core').source;
