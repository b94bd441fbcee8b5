import { type Browser, chromium, type Page } from 'playwright-core';
import { pathOfInstalled } from '../../../tools/servers/cache.ts';

/** The machine's own Chromium, without a window. It resolves no names, so it stays on loopback. */
export function startBrowser(): Promise<Browser> {
  const installed = ['chromium', 'google-chrome'].map((name) => pathOfInstalled(name, process.env));
  const executablePath = process.env['CHROMIUM'] ?? installed.find(Boolean);
  if (executablePath === undefined) {
    throw new Error(
      'there is no browser: run `apt-get install chromium`, or set CHROMIUM to its path',
    );
  }
  const args = [
    '--disable-gpu',
    '--disable-quic',
    '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1',
  ];
  return chromium.launch({ executablePath, args });
}

const EACH_TEXT = `const texts = [];
  const walker = document.createTreeWalker(document.querySelector('main'), NodeFilter.SHOW_TEXT);
  while (walker.nextNode()) texts.push(walker.currentNode);`;

/** The words and numbers that begin on one line and end on another. A name too long for a line may break. */
export function splitWords(page: Page): Promise<string[]> {
  return page.evaluate(`(() => { ${EACH_TEXT}
    return texts.flatMap((text) => [...text.data.matchAll(/[\\w,]{2,24}(?: ms\\b(?=$))?/g)].filter((word) => {
      const range = new Range();
      range.setStart(text, word.index);
      range.setEnd(text, word.index + word[0].length);
      return new Set([...range.getClientRects()].map(({ top }) => top)).size > 1;
    }).map(([word]) => word));
  })()`);
}

/** The texts that are green, or have a green background, each with the text around it. */
export function greenTexts(page: Page): Promise<string[]> {
  return page.evaluate(`(() => { ${EACH_TEXT}
    const isGreen = (colour) => {
      const [red, green, blue] = colour.match(/[\\d.]+/g).map(Number);
      return green > red + 40 && green > blue + 40;
    };
    return texts.map((text) => text.parentElement).filter((element) => {
      const { color, backgroundColor } = getComputedStyle(element);
      return isGreen(color) || isGreen(backgroundColor);
    }).map((element) => element.parentElement.textContent);
  })()`);
}
