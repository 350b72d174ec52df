/** Passes translated texts from the page to the service worker, which must show a push without a request. */

const CACHE = "canopsis-push";
const KEY = "/texts";

/** @param {Record<string, string>} texts by their English wording */
export async function saveTexts(texts) {
  const cache = await caches.open(CACHE);
  await cache.put(KEY, new Response(JSON.stringify(texts)));
}

/** @returns {Promise<(text: string) => string>} a function that translates, or else keeps the English */
export async function loadTranslator() {
  try {
    const texts = await (await caches.match(KEY, { cacheName: CACHE }))?.json();
    return (text) => texts?.[text] ?? text;
  } catch {
    return (text) => text;
  }
}
