//! Asks as each person through every way in, also for what that person may not get. It reports what came, and judges nothing.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use serde_json::{Value, json};

use super::chat::later::GROUP;
use super::chat::sight::{Item, Way};
use super::chat::{Chat, Name, Number, Place};
use super::clients::Clients;
use super::driver::{Checked, Machines};
use super::requests::{api_path, click_on};
use super::screen::{number_in, read_chat};
use super::session::{Answer, each, frame, text, token_of};

/// What one person has got by asking.
#[derive(Debug, Default)]
pub(super) struct View {
    pub(super) items: BTreeMap<Item, Value>,
    /// The messages in the history of each place, in its order.
    pub(super) order: BTreeMap<Place, Vec<Number>>,
}

#[derive(Debug, Default)]
pub(super) struct Look {
    pub(super) views: BTreeMap<Name, View>,
    /// The ways that were tried.
    pub(super) ways: BTreeSet<Way>,
    /// The ids of the files that anybody has seen, each with the number of its message.
    files: BTreeMap<u64, usize>,
}

fn questions(chat: &Chat, search: Option<Value>) -> Vec<(Way, Value)> {
    let ask = |way: Way, kind: &str, room: &str| (way, frame(kind, room, json!({})));
    // The answer to the first one comes when the server has applied all that is committed.
    let mut all = vec![
        (Way::Live, frame("HEARTBEAT", "", json!({"latest": true}))),
        ask(Way::Directory, "DIRECTORY", ""),
        ask(Way::Sidebar, "ROOMS", ""),
        ask(Way::People, "PEOPLE", ""),
        ask(Way::People, "ROSTER", ""),
        (Way::Mail, frame("MAIL", "", json!({"kind": "preview"}))),
        ask(Way::Inbox, "INBOX", ""),
        ask(Way::Saved, "MARKED", ""),
    ];
    all.extend([
        (Way::Timers, frame("TIMER", "", json!({"kind": "list"}))),
        ask(Way::Team, "HOME", ""),
    ]);
    all.extend(chat.rooms.keys().chain(&chat.deleted).map(|room| ask(Way::Roster, "ROSTER", room)));
    for place in chat.places().into_iter().chain(&chat.deleted) {
        all.extend([
            (Way::History, frame("HISTORY", place, json!({"since": 0}))),
            ask(Way::Pins, "MARKED", place),
        ]);
    }
    all.extend(search.map(|search| (Way::Search, frame("SEARCH", "", search))));
    all
}

/// What the gateways ask for a bot that reads from the beginning: with all rooms listed, and with none.
fn questions_of_bots(chat: &Chat, after: u64) -> [(Way, Value); 2] {
    let rooms: BTreeMap<_, _> = chat.rooms.keys().map(|room| (room, after)).collect();
    [
        (Way::Events, frame("EVENTS", "", json!({"after": after, "rooms": rooms}))),
        (Way::Memberships, frame("EVENTS", "", json!({"after": after}))),
    ]
}

/// What `linked.js` of the page sends for a link to `chat`.
fn request_for_link(chat: &Value) -> Option<Value> {
    let index = chat["seq"].as_u64()?;
    Some(frame("HISTORY", text(&chat["room_id"]), json!({"after": index - 1, "before": index + 1})))
}

impl Look {
    /// Asks about the places of `chat`.
    pub(super) fn take(clients: &mut Clients, chat: &Chat) -> Checked<Self> {
        let mut search = json!({"query": "note"});
        // Version 0.9 searches all private rooms for an admin, unless the request says otherwise.
        if clients.driver.has_previous_release() {
            search["as_member"] = true.into();
        }
        let questions = questions(chat, clients.driver.machines().map(|_| search));
        let ways = questions
            .iter()
            .map(|it| it.0)
            .chain([Way::Presence, Way::Language, Way::QuietWeek, Way::Sections])
            .collect();
        let views = clients.sessions.keys().map(|it| (it.clone(), View::default())).collect();
        let (mut look, mut open) = (Self { views, ways, ..Self::default() }, VecDeque::new());
        for name in look.views.keys() {
            open.extend(
                questions
                    .iter()
                    .map(|(way, it)| (*way, it.clone(), clients.send(name, it.clone()))),
            );
        }
        while let Some((way, mut question, ticket)) = open.pop_front() {
            let (answer, name) = (clients.answer(&ticket)?, &ticket.0);
            if answer.error().is_some() {
                continue;
            }
            look.views.entry(name.clone()).or_default().read(way, &answer);
            look.note_files(&answer);
            let (site, content) = (clients.sessions[name].site(), &answer.frame["content"]);
            let chats = each(&content["messages"])
                .filter_map(|it| Some(((site, read_chat(it)?.0), it.clone())));
            clients.known.extend(chats);
            if content["next"].is_u64() {
                question["content"][if way == Way::History { "after" } else { "before" }] =
                    content["next"].clone();
                open.push_back((way, question.clone(), clients.send(name, question)));
            }
        }
        // A simulation does this only at its end, because a look takes most of its time.
        if clients.driver.machines().is_some() {
            look.add_events(clients, chat)?;
        }
        Ok(look)
    }

    fn add_events(&mut self, clients: &mut Clients, chat: &Chat) -> Checked {
        self.ways.extend([Way::Events, Way::Memberships]);
        let first = |name: &Name| [0, 1].map(|question| (name.clone(), question, 0));
        let mut open: Vec<(Name, usize, u64)> = self.views.keys().flat_map(first).collect();
        while !open.is_empty() {
            let mut asked = Vec::new();
            for (name, question, after) in open.drain(..) {
                let (way, request) = questions_of_bots(chat, after)[question].clone();
                asked.push((way, question, clients.send(&name, request)));
            }
            for (way, question, ticket) in asked {
                let (answer, name) = (clients.answer(&ticket)?, ticket.0);
                let (page, view) =
                    (&answer.frame["content"], self.views.entry(name.clone()).or_default());
                each(&page["events"])
                    .for_each(|event| view.add_message(way, &event["what"]["posted"][0]));
                let next = page["until"].as_u64().filter(|_| page["has_more"] == true);
                open.extend(next.map(|after| (name, question, after)));
            }
        }
        Ok(())
    }

    /// Follows a link to each message that anybody has read at a person's site, also to a deleted one, with the request of the page.
    fn add_quotations(&mut self, clients: &mut Clients) -> Checked {
        self.ways.insert(Way::Quotation);
        for (name, view) in &mut self.views {
            let site = clients.sessions[name].site();
            let known = clients.known.iter().filter(|((at, _), _)| *at == site);
            let requests: Vec<_> = known.filter_map(|(_, chat)| request_for_link(chat)).collect();
            let tickets: Vec<_> =
                requests.into_iter().map(|request| clients.send(name, request)).collect();
            for ticket in &tickets {
                view.read(Way::Quotation, &clients.answer(ticket)?);
            }
        }
        Ok(())
    }

    /// Asks what each quoting message in a person's histories quotes.
    fn add_references(&mut self, clients: &mut Clients, chat: &Chat) -> Checked {
        self.ways.insert(Way::Reference);
        for (name, view) in &mut self.views {
            let site = clients.sessions[name].site();
            let mut asked = Vec::new();
            for number in view.order.values().flatten() {
                if chat.messages.get(number).is_some_and(|message| message.quotes.is_some()) {
                    let known = &clients.known[&(site, *number)];
                    let content = json!({"quoted_by": known["seq"]});
                    let request = frame("QUOTATION", text(&known["room_id"]), content);
                    asked.push((*number, clients.send(name, request)));
                }
            }
            for (number, ticket) in asked {
                let answer = clients.answer(&ticket)?.frame["content"].take();
                for quoted in each(&answer["quoted"]) {
                    view.add_message(Way::Quotation, &quoted["message"]);
                }
                let seen =
                    read_chat(&answer["quoted"][0]["message"]).map_or(answer, |(_, seen)| seen);
                view.items.insert((Way::Reference, format!("m{number}")), seen);
            }
        }
        Ok(())
    }

    /// Clicks each button that anybody has read at a person's site, also in a deleted message.
    fn add_clicks(&mut self, clients: &mut Clients) -> Checked {
        self.ways.insert(Way::Click);
        for (name, view) in &mut self.views {
            let site = clients.sessions[name].site();
            let known = clients
                .known
                .iter()
                .filter(|((at, _), chat)| *at == site && text(&chat["content"]).contains("/quote"));
            let clicks: Vec<_> = known
                .filter_map(|(_, chat)| {
                    read_chat(chat).map(|(number, seen)| (number, click_on(chat, &seen["text"])))
                })
                .collect();
            let asked: Vec<_> = clicks
                .into_iter()
                .map(|(number, click)| (number, clients.send(name, click)))
                .collect();
            for (number, ticket) in asked {
                // No bot listens here, so this is the answer to a click that is allowed.
                if clients.answer(&ticket)?.frame["content"]["code"] == "CHANGE_REFUSED" {
                    view.items.insert((Way::Click, format!("m{number}")), Value::Null);
                }
            }
        }
        Ok(())
    }

    /// A copy has the content of its original, so only the message tells whose file an id names.
    fn note_files(&mut self, answer: &Answer) {
        for update in &answer.details {
            let mut chats = each(&answer.frame["content"]["messages"]);
            let said = chats.find(|chat| chat["seq"] == update["seq"]).and_then(read_chat);
            let files = each(&update["content"]["files"]).map(|file| &file["file"]);
            let picture = &update["content"]["link_preview"]["picture"];
            for file in files.chain([picture]).filter_map(Value::as_u64) {
                let known = self.files.entry(file).or_default();
                *known = said.as_ref().map_or(*known, |(number, _)| *number);
            }
        }
    }

    /// Adds the ways that take long: quotations, clicks, the export of each account, its way to log in, the HTTP API, and each file and emoji.
    pub(super) fn complete(&mut self, clients: &mut Clients, chat: &Chat) -> Checked {
        self.add_quotations(clients)?;
        self.add_references(clients, chat)?;
        self.add_clicks(clients)?;
        if !self.ways.contains(&Way::Events) {
            self.add_events(clients, chat)?;
        }
        self.ways.insert(Way::Export);
        for (name, view) in &mut self.views {
            if let Some(person) = chat.people.get(name) {
                let lines = clients.driver.export(person.home, name)?;
                lines.iter().for_each(|it| view.add_message(Way::Export, &it["message"]));
            }
            if clients.driver.machines().is_none() {
                continue;
            }
            let mut ask = |kind, content| {
                let ticket = clients.send(name, frame(kind, "", content));
                clients.answer(&ticket).map(|it| it.frame["content"].clone())
            };
            let (login, home) = (
                ask("LOGIN", json!({"kind": "show", "name": name}))?,
                ask("HOME", json!({"emoji": true}))?,
            );
            view.items.extend(
                login
                    .get("needs_factor")
                    .map(|it| ((Way::Login, "needs_factor".into()), it.clone())),
            );
            let Some(machines) = clients.driver.machines() else { continue };
            self.ways.extend([Way::Api, Way::Slack, Way::Files, Way::Emoji]);
            // This setting requires a factor of everybody.
            self.ways
                .extend(login.get("passwords").filter(|it| *it != "with-code").map(|_| Way::Login));
            for (emoji, file) in home["emoji"].as_object().into_iter().flatten() {
                let (_, picture) =
                    machines.call(&token_of(name), &format!("files/{file}"), None)?;
                view.items.insert((Way::Emoji, emoji.clone()), picture.into());
            }
            for place in chat.places() {
                let path = format!("{}/messages?limit=1000", api_path(name, place));
                let (_, body) = machines.call(&token_of(name), &path, None)?;
                for it in
                    each(&serde_json::from_str::<Value>(&body).unwrap_or_default()["messages"])
                {
                    view.add_message(Way::Api, &json!({"room_id": it["room"], "sender_id": it["sender"], "content": it["text"]}));
                }
            }
            for place in chat.places() {
                // Slack's API knows a room only by its present name.
                let shown = chat.rooms.get(place).map_or(place, |room| &room.title);
                view.add_slack_history(machines, name, shown)?;
            }
            for (file, number) in &self.files {
                if let (200, body) =
                    machines.call(&token_of(name), &format!("files/{file}"), None)?
                {
                    view.items.insert((Way::Files, format!("m{number}")), body.into());
                }
            }
        }
        Ok(())
    }
}

impl View {
    fn add(&mut self, way: Way, subject: &Value, seen: Value) {
        self.items.insert((way, text(subject).into()), seen);
    }

    fn add_message(&mut self, way: Way, chat: &Value) {
        self.items
            .extend(read_chat(chat).map(|(number, seen)| ((way, format!("m{number}")), seen)));
    }

    /// Reads `place` as `name` through Slack's Web API. The ids and mentions there are Slack's, so only the message's number counts.
    fn add_slack_history(
        &mut self,
        machines: &mut dyn Machines,
        name: &str,
        place: &str,
    ) -> Checked {
        let channel = api_path(name, place).replacen("rooms/", "", 1).replace('+', "%2B");
        let path = format!("../conversations.history?limit=1000&channel={channel}");
        let (_, body) = machines.call(&token_of(name), &path, None)?;
        let answer: Value = serde_json::from_str(&body).unwrap_or_default();
        let numbers = each(&answer["messages"])
            .filter_map(|message| number_in(text(&message["text"]).rsplit('\n').next()?));
        self.items.extend(numbers.map(|number| ((Way::Slack, format!("m{number}")), Value::Null)));
        Ok(())
    }

    fn read(&mut self, way: Way, answer: &Answer) {
        let content = &answer.frame["content"];
        if let Some(own) = content.get("own") {
            self.add(way, &own["email"], own["confirmed"].clone());
        }
        match way {
            Way::History => {
                each(&content["messages"]).for_each(|it| self.add_history(it, &answer.details));
            }
            Way::Inbox => {
                for item in each(&content["items"]) {
                    self.add_message(
                        if item["reason"] == "invitation" { Way::Invitation } else { way },
                        &item["message"],
                    );
                    self.add(way, &item["room_id"], Value::Null);
                }
            }
            Way::Timers => each(&content["timers"]).for_each(|timer| self.add_timer(timer)),
            Way::Team => self.add_home(content),
            Way::Directory => {
                for it in each(&content["rooms"]) {
                    let title = it.get("title").unwrap_or(&it["room_id"]);
                    let seen = json!({"title": title, "private": it["private"] == true, "archived": it["writers"] == "nobody"});
                    self.add(way, &it["room_id"], seen);
                }
            }
            Way::Sidebar => {
                let rooms =
                    each(&content["rooms"]).filter(|it| !text(&it["room_id"]).contains('+'));
                // A room that is not followed is listed for what the inbox has of it.
                for it in rooms {
                    let way = if it["followed"] == true { way } else { Way::Inbox };
                    self.add(way, &it["room_id"], Value::Null);
                }
            }
            // A room that does not exist has this answer, too.
            Way::Roster if *content == json!({"people": []}) => {}
            Way::Roster => {
                let members: BTreeSet<_> =
                    each(&content["people"]).map(|it| text(&it["name"])).collect();
                let moderators: BTreeSet<_> = each(&content["moderators"]).map(text).collect();
                self.add(
                    way,
                    &answer.frame["room_id"],
                    json!({"members": members, "moderators": moderators}),
                );
            }
            Way::People => {
                for it in each(&content["people"]) {
                    let role =
                        if it["restricted"] == true { "restricted" } else { text(&it["role"]) };
                    self.add(
                        way,
                        &it["name"],
                        json!({"role": role, "disabled": it["disabled"] == true, "status": it["status"]}),
                    );
                }
            }
            _ => each(&content["messages"]).for_each(|it| self.add_message(way, it)),
        }
    }

    fn add_timer(&mut self, timer: &Value) {
        self.add(Way::Timers, &timer["id"], timer["room_id"].clone());
        if timer.get("repeat").is_some() {
            self.items
                .insert((Way::Timers, format!("{} repeats", text(&timer["id"]))), Value::Null);
        }
    }

    fn add_home(&mut self, home: &Value) {
        if let Some(version) = home["card"]["quiet_week"]["days"][0][0].as_u64() {
            self.items.insert((Way::QuietWeek, format!("v{version}")), Value::Null);
        }
        each(&home["groups"][GROUP]).for_each(|member| self.add(Way::Team, member, GROUP.into()));
        if let Some(meeting) = home.get("meeting") {
            self.items.insert((Way::Team, "meeting".into()), meeting.clone());
        }
        if !text(&home["language"]).is_empty() {
            self.add(Way::Language, &home["language"], Value::Null);
        }
        for section in each(&home["sections"]) {
            for room in each(&section["rooms"]) {
                let subject = format!("{} in {}", text(room), text(&section["name"]));
                self.items.insert((Way::Sections, subject), Value::Null);
            }
        }
    }

    fn add_history(&mut self, chat: &Value, updates: &[Value]) {
        let details = updates
            .iter()
            .rfind(|it| it["seq"] == chat["seq"])
            .map_or(&Value::Null, |it| &it["content"]);
        if let Some(readers) = details.get("readers") {
            let subject = format!("the readers of {}", text(&chat["room_id"]));
            self.items.insert((Way::History, subject), readers.clone());
        }
        let Some((number, mut seen)) = read_chat(chat) else { return };
        if let Some(poll) = details.get("poll") {
            seen["poll"] = json!({"votes": poll["votes"], "closed": poll["closed"] == true});
        }
        let reactions: BTreeSet<_> =
            each(&details["reactions"]).flat_map(|it| each(&it["by"])).map(text).collect();
        seen["reactions"] = json!(reactions);
        if let Some(value) = details["controls"][0].get("value") {
            seen["button"] = value.clone();
        }
        if let Some(title) = details["link_preview"].get("title") {
            seen["preview"] = title.clone();
        }
        seen["replies"] = details["replies"].as_u64().unwrap_or(0).into();
        self.items.insert((Way::History, format!("m{number}")), seen);
        self.order.entry(text(&chat["room_id"]).into()).or_default().push(number);
    }
}
