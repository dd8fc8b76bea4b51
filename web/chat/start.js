// Loads the language, and then the chat. So every other script can translate its texts as it loads.

// biome-ignore lint/correctness/noUnusedImports: It begins to connect, and the bundle knows only imports with a name.
import * as _dial from "./session/dial.js";
import { loadLanguage } from "./shell/language_loader.js";

loadLanguage().then(async () => await import("./main.js"));
