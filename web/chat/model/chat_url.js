// The address of the chat in links that leave this page: invitations, links to messages, and webhooks.

import { HOME } from "../session/dial.js";
import { chat } from "./state.js";

/** @returns {string} The chat's one address, or else that of the server which the page is connected to. It ends with a slash. */
export const chatUrl = () => chat.session?.chatUrl ?? `${location.protocol}//${chat.session?.address ?? HOME}/`;
