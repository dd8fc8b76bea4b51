//! Holds what people get against the model.
//!
//! * **At any time**, nobody gets what the model has not allowed at some moment since the servers last agreed with it. So a site that is
//!   cut off may show what it could show when the cut began, but nothing that was written after a right had ended.
//! * **While the chat is whole**, everybody soon gets exactly what the model says, in one order.

use std::collections::{BTreeMap, BTreeSet};

use super::chat::sight::{Item, Way};
use super::chat::{Chat, Name, Number, Place, Promise, Site};
use super::clients::Clients;
use super::driver::{Checked, Finding, Ms};
use super::look::{Look, View};
use super::screen::Screen;
use super::story::Stage;

#[derive(Debug, Default)]
pub(super) struct Judge {
    /// What each person could get at some moment since the last agreement.
    allowed: BTreeMap<Name, BTreeSet<Item>>,
    /// The messages that have waited for another site, so that those of other people may have overtaken them.
    pub(super) late: BTreeSet<Number>,
    /// For each fork, the messages that a home has lost. It may get them back after later ones.
    pub(super) lost: Vec<BTreeSet<Number>>,
    /// The places that each site has ever had a reason to store.
    pub(super) stored: BTreeSet<(Site, Place)>,
}

fn leak(name: &str, (way, subject): &Item) -> Finding {
    Finding::new(format!("{way} shows too much"), format!("{name} gets {subject}"))
}

impl Judge {
    /// A server may be in the state `chat`, until all agree again.
    pub(super) fn allow(&mut self, chat: &Chat) {
        for site in 0..Stage::Sites.sites() {
            self.stored.extend(
                chat.places()
                    .into_iter()
                    .filter(|it| chat.stores(site, it))
                    .map(|it| (site, it.clone())),
            );
        }
        chat.people.keys().for_each(|name| self.allow_person(name, chat));
    }

    /// The same for the server of one person.
    pub(super) fn allow_person(&mut self, name: &str, chat: &Chat) {
        self.allowed.entry(name.into()).or_default().extend(chat.sight(name).into_keys());
    }

    /// The same for who knows of whom, and for no message. A guest who is invited during a cut sees a member who has left beyond it.
    pub(super) fn allow_people(&mut self, chat: &Chat) {
        for name in chat.people.keys() {
            let known = chat
                .sight(name)
                .into_keys()
                .filter(|it| matches!(it.0, Way::People | Way::Presence | Way::Team));
            self.allowed.entry(name.clone()).or_default().extend(known);
        }
    }

    /// Checks that nobody gets too much. A look that `is_thorough` also takes the slow ways.
    pub(super) fn glance(
        &mut self,
        clients: &mut Clients,
        chat: &Chat,
        is_thorough: bool,
    ) -> Checked<Look> {
        let mut look = Look::take(clients, chat)?;
        if is_thorough {
            look.complete(clients, chat)?;
        }
        let mut leaks = Vec::new();
        for (name, view) in &look.views {
            let (screen, allowed) =
                (clients.screen(name), self.allowed.entry(name.clone()).or_default());
            let got =
                std::mem::take(&mut screen.news).into_iter().chain(view.items.keys().cloned());
            leaks.extend(got.filter(|it| !allowed.contains(it)).map(|it| (it, name)));
            view.items.keys().filter(|it| it.0 == Way::Directory).for_each(|it| screen.open(&it.1));
        }
        match leaks.iter().min() {
            Some((item, name)) => Err(leak(name, item)),
            None => Ok(look),
        }
    }

    /// Looks until everybody gets exactly what `chat` says. That may take `patience`, once the clusters have recovered.
    pub(super) fn await_agreement(
        &mut self,
        clients: &mut Clients,
        chat: &Chat,
        patience: Ms,
        is_thorough: bool,
    ) -> Checked {
        let mut pause = 100;
        loop {
            let look = self.glance(clients, chat, is_thorough)?;
            let mut faults = Vec::new();
            for (name, view) in &look.views {
                faults.extend(differences(name, chat, (view, clients.screen(name)), &look.ways));
            }
            let Some((_, finding)) = faults.into_iter().min_by_key(|it| it.0) else {
                self.allowed.clear();
                self.allow(chat);
                return self.check_order(clients, chat, &look);
            };
            if pause > patience {
                return Err(finding);
            }
            if 3 * pause > patience {
                clients.await_recovery()?;
            }
            clients.pause(pause)?;
            pause *= 2;
        }
    }

    /// All readers have the same order, live and in the history, and it is the order in which the messages were sent.
    fn check_order(&self, clients: &mut Clients, chat: &Chat, look: &Look) -> Checked {
        let keeps_order = |(first, second): (&Number, &Number)| {
            first < second
                || self.lost.iter().any(|it| it.contains(second) && !it.contains(first))
                || self.late.contains(second) && chat.messages[first].by != chat.messages[second].by
        };
        let mut orders: BTreeMap<&Place, &Vec<Number>> = BTreeMap::new();
        for (name, view) in &look.views {
            for (place, order) in
                view.order.iter().filter(|it| chat.stores(chat.people[name].home, it.0))
            {
                let live = clients.screen(name).delivered.get(place).into_iter().flatten();
                let live: Vec<Number> =
                    live.map(|it| it.1).filter(|it| order.contains(it)).collect();
                let other = *orders.entry(place).or_insert(order);
                let mut pairs = order
                    .iter()
                    .enumerate()
                    .flat_map(|(at, one)| order[at + 1..].iter().map(move |it| (one, it)));
                if order != other || live != *order || !pairs.all(keeps_order) {
                    let detail = format!(
                        "{name} reads {order:?} in {place}, was sent {live:?}, and others read {other:?}"
                    );
                    return Err(Finding::new("order", detail));
                }
            }
        }
        Ok(())
    }
}

/// Where `name` gets something else than `chat` says, in the `ways` that were tried.
fn differences(
    name: &str,
    chat: &Chat,
    (view, screen): (&View, &mut Screen),
    ways: &BTreeSet<Way>,
) -> Vec<(Way, Finding)> {
    let sight = chat.sight(name);
    let extra = view.items.keys().filter(|it| !sight.contains_key(it));
    let mut faults: Vec<_> = extra.map(|it| (it.0, leak(name, it))).collect();
    for (item @ (way, subject), (promise, wanted)) in &sight {
        if *promise == Promise::May || !ways.contains(way) {
            continue;
        }
        let (fault, detail) = match view.items.get(item).or(screen.shown.get(item)) {
            Some(seen) if seen == wanted || wanted.is_null() => continue,
            Some(seen) => {
                ("is wrong", format!("{name} gets {subject} as {seen}, and not as {wanted}"))
            }
            None => ("shows too little", format!("{name} does not get {subject}")),
        };
        // A client asks for the presence of people whom it has come to know.
        if *way == Way::Presence {
            screen.watch();
        }
        faults.push((*way, Finding::new(format!("{way} {fault}"), detail)));
    }
    faults
}
