/** Keeps an unattended display on the site's current release. */
import { fetched } from "./api.js";
import { useEffect } from "./html.js";

const INTERVAL_MS = 60_000;

let knownRelease = "";

async function reloadIfUpgraded() {
  const response = await fetched(location.pathname, { cache: "no-cache" }).then(
    (result) => result.response,
    () => null,
  );
  const release = response?.ok ? (response.headers.get("ETag") ?? "") : knownRelease;
  if (knownRelease && release !== knownRelease) location.reload();
  knownRelease = release;
}

/** @param {boolean} isEnabled */
export function useReloadAfterUpgrade(isEnabled) {
  useEffect(() => {
    const timer = isEnabled ? setInterval(reloadIfUpgraded, INTERVAL_MS) : 0;
    return () => clearInterval(timer);
  }, [isEnabled]);
}
