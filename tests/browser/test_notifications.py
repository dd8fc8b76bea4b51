"""The page's part of Web Push. The browser never subscribes at a service: a stand-in takes its place, and DevTools delivers the pushes."""

import json
import unittest

from tests.harness.browser import IS_FIREFOX, PASSWORD, Case
from tests.harness.servers import Client

STAND_IN = """
  const keys = { p256dh: "B".repeat(87), auth: "A".repeat(22) };
  const endpoint = "https://127.0.0.1/device";
  const unsubscribe = async () => { window.subscription = null };
  PushManager.prototype.getSubscription = async () => window.subscription ?? null;
  PushManager.prototype.subscribe = async (options) => (window.subscription = { options, endpoint, unsubscribe, toJSON: () => ({ endpoint, keys }) });
"""
SHOWN = """return navigator.serviceWorker.ready.then((worker) => worker.getNotifications())
  .then((all) => all.map(({ title, body, tag, data, renotify }) => ({ title, body, tag, data, renotify })))"""
# Chromium can drop a notification if the list is read while it is being displayed. So the worker reports when it is ready, and each one shown.
REPORT = """
  const [channel, show] = [new BroadcastChannel("test"), registration.showNotification.bind(registration)];
  registration.showNotification = (...all) => show(...all).then(() => channel.postMessage("shown"));
  channel.postMessage("ready");
"""
# No tool can tap a notification of the system. So the worker's script runs once more, with the page's registration and a window that is this page.
TAP = """return (async (isOpen) => {
  const [registration, listeners] = [await navigator.serviceWorker.ready, {}];
  const postMessage = (data) => navigator.serviceWorker.dispatchEvent(new MessageEvent("message", { data }));
  const clients = { matchAll: async () => (isOpen ? [{ url: location.href, postMessage, focus() {} }] : []), openWindow: (url) => url };
  const self = { registration, clients, addEventListener: (type, listener) => { listeners[type] = listener } };
  window.runWorker(self);
  const [notification] = await registration.getNotifications();
  return new Promise((waitUntil) => listeners.notificationclick({ notification, waitUntil }));
})(arguments[0])"""


@unittest.skipIf(IS_FIREFOX, "needs DevTools")
class Notifications(Case):
    def watch_worker(self, page):
        page.js("window.reports = []; (window.channel = new BroadcastChannel('test')).onmessage = ({ data }) => reports.push(data)")
        page.devtools("ServiceWorker.startWorker", scopeURL=page.js("return location.origin + '/'"))

        def workers():
            return [one for one in page.devtools("Target.getTargets")["targetInfos"] if one["url"].endswith("/service_worker.js")]

        session = page.devtools("Target.attachToTarget", targetId=page.until("the worker runs", workers)[0]["targetId"])
        command = {"id": 1, "method": "Runtime.evaluate", "params": {"expression": REPORT}}
        page.devtools("Target.sendMessageToTarget", message=json.dumps(command), **session)
        page.until("the worker reports", lambda: page.js("return reports.shift()") == "ready")

    def test_the_bell_subscribes_and_a_push_leads_to_its_message(self):
        cluster = self.cluster(["127.0.0.1"])
        cluster.add_user("bob", PASSWORD)
        with Client(cluster.servers[0], "alice", rooms=["tea"]) as alice:
            alice.say("the first", "tea")
            index = alice.ask("HISTORY", room_id="tea", content={"since": 0})["content"]["messages"][0]["seq"]
        # Only in a new browser the service worker has the registration 0.
        page, origin = self.browser(cluster.url(), is_new=True), cluster.url().rstrip("/")
        page.js(STAND_IN)
        page.devtools("Browser.grantPermissions", origin=origin, permissions=["notifications"])
        page.log_in("bob", PASSWORD)
        page.wait_until_installed()

        def subscribed():
            return json.loads(cluster.operate("status", "--format", "json").stdout)["limits"]["failing_pushes"]["most"]

        page.own_menu("#notifications")
        page.js("document.querySelector('#own-menu').close()")
        page.until("the servers have the subscription", lambda: subscribed() == 1)
        self.assertEqual(page.js("return window.subscription.options.applicationServerKey.length"), 65)

        def push(text, expected):
            data = json.dumps({"room_id": "tea", "index": index, "ms": 1, "by": "<b>李雷", "heading": "<b>李雷 in #tea", "text": text, "is_private": False})
            page.devtools("ServiceWorker.deliverPushMessage", origin=origin, registrationId="0", data=data)
            page.until("the worker has shown it", lambda: page.js("return reports.shift()") == "shown")
            page.until(f"{expected} is the only notification", lambda: page.js(SHOWN) == [expected])

        page.devtools("ServiceWorker.enable")
        self.watch_worker(page)
        shown = {"title": "<b>李雷 in #tea", "body": "the first", "tag": "tea", "data": {"seq": index}, "renotify": True}
        push("the first", shown)
        push("the first", {**shown, "renotify": False})

        source = page.js("return fetch('service_worker.js').then((answer) => answer.text())")
        page.js(f"window.runWorker = (self) => {{ {source} }}")
        self.assertEqual(page.js(TAP, False), f"{origin}/#tea/{index}")
        page.until("it is closed", lambda: page.js(SHOWN) == [])
        push("the first", shown)
        page.js(TAP, True)
        page.wait_for(".message .body", "the first")
        self.assertEqual(page.js("return location.hash"), f"#tea/{index}")

        page.own_menu("#notifications")
        page.js("document.querySelector('#own-menu').close()")
        page.until("the subscription has ended", lambda: subscribed() == 0 and page.js("return !window.subscription"))
