// The switch between light, dark, and the colours of the system.

import { keepForAll, ofAll } from "../model/memory.js";
import { tc } from "../text/language.js";

const LABELS = { "": tc("colours", "as the system"), light: tc("colours", "light"), dark: tc("colours", "dark") };
const THEMES = Object.keys(LABELS);

export function offerThemes(button) {
  const show = (theme = "") => {
    document.documentElement.dataset.theme = theme;
    button.lastChild.textContent = LABELS[theme];
  };
  button.onclick = () => {
    const theme = THEMES[(THEMES.indexOf(ofAll().theme ?? "") + 1) % THEMES.length];
    keepForAll({ theme });
    show(theme);
  };
  show(ofAll().theme);
}
