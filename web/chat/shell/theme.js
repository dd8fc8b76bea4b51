// The switch between light, dark, and the colours of the system.

import { keepForAll, ofAll } from "../model/memory.js";

const THEMES = ["", "light", "dark"];

export function offerThemes(button) {
  const show = (theme = "") => {
    document.documentElement.dataset.theme = theme;
    button.lastChild.textContent = theme || "as the system";
  };
  button.onclick = () => {
    const theme = THEMES[(THEMES.indexOf(ofAll().theme ?? "") + 1) % THEMES.length];
    keepForAll({ theme });
    show(theme);
  };
  show(ofAll().theme);
}
