/** The few globals that the console's modules read when they are imported. There is no DOM. */

Object.assign(globalThis, {
  document: { documentElement: { dataset: {}, lang: "en" } },
  location: { search: "" },
  matchMedia: () => ({ addEventListener() {} }),
  addEventListener() {},
});
Object.defineProperty(globalThis, "localStorage", { value: { getItem: () => null } });
