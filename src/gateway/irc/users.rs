//! Commands about users.

use super::Line;
use super::modes::MODES_MAX;
use super::registration::{name_of, word};
use super::rooms::prefix_of;
use super::session::{Halt, Session, content_of};
use crate::domain::UserId;
use crate::domain::formatting::unformatted;
use crate::domain::ids::Name;
use crate::protocol::content::{
    Away, ClusterStatus, Naming, Profile, StatusRequest, UserStatus, Users, UsersRequest,
    matches_mask,
};
use crate::protocol::{Code, Request};

/// The most users that a client can monitor.
pub(super) const MONITORED_MAX: usize = 100;

/// The fields of an extended WHO, in the order of the answer.
const WHO_FIELDS: &str = "tcuihsnfdlaor";

impl Session<'_> {
    pub(super) fn away(&mut self, line: &Line) -> Result<(), Halt> {
        let away = Away { text: line.param(0).into() };
        let is_back = away.text.is_empty();
        match self.ask(Request::Away(away))? {
            Ok(_) if is_back => self.reply("305", ":You are no longer marked as being away"),
            Ok(_) => self.reply("306", ":You have been marked as being away"),
            Err(error) => self.refused(&error, "400", "AWAY"),
        }
        Ok(())
    }

    /// The connected users among the first hundred of `names`.
    pub(super) fn users(&mut self, names: Vec<UserId>) -> Result<Vec<UserStatus>, Halt> {
        let request = UsersRequest { names: Some(names), ..UsersRequest::default() };
        Ok(self.ask_users(request)?.users)
    }

    fn ask_users(&mut self, request: UsersRequest) -> Result<Users, Halt> {
        Ok(content_of(self.ask(Request::Users(request))?).unwrap_or_default())
    }

    /// Changes the profile of the client's user. The server tells everyone about another real name, also this client.
    fn change_profile(&mut self, change: impl FnOnce(&mut Profile)) -> Result<(), Halt> {
        let mut profile = self.own_profile()?;
        change(&mut profile);
        self.set_profile(profile)
    }

    fn own_profile(&mut self) -> Result<Profile, Halt> {
        Ok(self.user(&self.nick.clone())?.map_or_default(|user| user.profile))
    }

    pub(super) fn set_profile(&mut self, profile: Profile) -> Result<(), Halt> {
        let request = UsersRequest {
            profile: Some(profile),
            names: Some(Vec::new()),
            ..UsersRequest::default()
        };
        self.ask_users(request).map(drop)
    }

    pub(super) fn set_name(&mut self, line: &Line) -> Result<(), Halt> {
        let real_name = unformatted(line.param(0)).into_owned();
        let changed = Profile { real_name, ..Profile::default() };
        if !changed.is_valid_for(&self.nick) {
            let most = Profile::TEXT_BYTES_MAX;
            let text = format!("A real name has at most {most} bytes, and no control characters");
            return Err(self.fail("SETNAME", "INVALID_REALNAME", "", &text));
        }
        if self.account.is_some() {
            let naming = Naming { user: None, display_name: changed.real_name.clone() };
            match self.ask(Request::Person(naming))? {
                Err(error) if error.code == Code::InvalidField => {
                    return Err(self.fail("SETNAME", "INVALID_REALNAME", "", &error.reason));
                }
                _ => drop(self.display_names.remove(&*self.nick.to_ascii_lowercase())),
            }
        }
        self.change_profile(|profile| profile.real_name = changed.real_name)
    }

    /// MODE with the client's own nick: `B` for programs, and `i` for users that strangers should not find.
    pub(super) fn user_mode(&mut self, line: &Line) -> Result<(), Halt> {
        let Some(changes) = line.params.get(1) else {
            let profile = self.own_profile()?;
            let modes = [(profile.is_bot, "B"), (profile.is_hidden, "i")];
            let modes: String =
                modes.iter().filter(|(is_set, _)| *is_set).map(|(_, mode)| *mode).collect();
            self.reply("221", format_args!("+{modes}"));
            return Ok(());
        };
        let mut adds = true;
        for mode in changes.chars().take(MODES_MAX) {
            match mode {
                '+' | '-' => {
                    adds = mode == '+';
                    continue;
                }
                'B' => self.change_profile(|profile| profile.is_bot = adds)?,
                'i' => self.change_profile(|profile| profile.is_hidden = adds)?,
                _ => {
                    self.reply("501", ":Unknown mode");
                    continue;
                }
            }
            let (source, sign) = (self.names.source(&self.nick), if adds { '+' } else { '-' });
            self.add(format!(":{source} MODE {} {sign}{mode}", self.nick));
        }
        Ok(())
    }

    /// MONITOR: tells when users come and go.
    pub(super) fn monitor(&mut self, line: &Line) -> Result<(), Halt> {
        let (action, names) = (line.param(0).to_ascii_uppercase(), line.param(1));
        let mut asked = Vec::new();
        match action.as_str() {
            "+" | "-" => {
                for name in names.split(',').filter(|name| !name.is_empty()) {
                    match name_of(name) {
                        Ok(known) if action == "-" => self.monitored.retain(|name| *name != *known),
                        Ok(_) if self.monitored.len() >= MONITORED_MAX => {
                            self.reply(
                                "734",
                                format_args!("{MONITORED_MAX} {name} :The list is full"),
                            );
                        }
                        Ok(known) => {
                            self.monitored.push(known.clone().into());
                            asked.push(known.into());
                        }
                        Err((number, text)) => self.reply(number, text),
                    }
                }
            }
            "C" => self.monitored.clear(),
            "L" => {
                self.reply_list("732", ":", &self.monitored.clone(), ",");
                self.reply("733", ":End of MONITOR list");
                return Ok(());
            }
            "S" => asked.clone_from(&self.monitored),
            _ => {
                self.too_few("MONITOR");
                return Ok(());
            }
        }
        self.monitored.sort();
        self.monitored.dedup();
        let names = Some(self.monitored.clone());
        let online =
            self.ask_users(UsersRequest { names, watch: true, ..UsersRequest::default() })?;
        for name in asked {
            if online.users.iter().any(|user| user.name == name) {
                self.reply("730", format!(":{}", self.names.source(&name)));
            } else {
                self.reply("731", format_args!(":{name}"));
            }
        }
        Ok(())
    }

    pub(super) fn user(&mut self, name: &str) -> Result<Option<UserStatus>, Halt> {
        Ok(self.users(vec![name.to_ascii_lowercase().into()])?.pop())
    }

    /// [`user`](Self::user), with the display name as the real name.
    pub(super) fn named_user(&mut self, name: &str) -> Result<Option<UserStatus>, Halt> {
        let user = self.user(name)?;
        Ok(self.named(user.into_iter().collect())?.pop())
    }

    /// WHO: the members of a channel, or the users whose names match a mask.
    pub(super) fn who(&mut self, line: &Line) -> Result<(), Halt> {
        let mask = if line.param(0).is_empty() { "*" } else { word(line.param(0)) };
        let fields = line.param(1).strip_prefix('%');
        if let Some(room) = mask.strip_prefix('#') {
            let gets_both = self.capabilities.has("multi-prefix");
            // Without a name it would be about all rooms.
            if let Ok(room_id) = room.parse::<Name>() {
                self.each_status(&room_id, |session, status| {
                    for names in status.members.chunks(100) {
                        let users = session.users(names.to_vec())?;
                        for user in session.named(users)? {
                            let sign = prefix_of(status, &user.name, gets_both);
                            session.add_who(&user, &format!("#{room_id}"), sign, fields);
                        }
                    }
                    Ok(())
                })?;
            }
        } else {
            let wanted = mask.to_ascii_lowercase();
            let is_search = wanted.contains(['*', '?']);
            let names = (!is_search).then(|| vec![UserId::from(&wanted)]);
            let mut request = UsersRequest { names, ..UsersRequest::default() };
            loop {
                let page = self.ask_users(request.clone())?;
                for user in &self.named(page.users)? {
                    if matches_mask(&wanted, &user.name)
                        && !(is_search
                            && user.profile.is_hidden
                            && !self.shares_room(&user.name)?)
                    {
                        self.add_who(user, "*", "", fields);
                    }
                }
                request.after = self.next_part(page.next);
                if request.after.is_none() {
                    break;
                }
            }
        }
        self.reply("315", format_args!("{mask} :End of /WHO list"));
        Ok(())
    }

    /// Whether the client is in one of the rooms of the user `name`.
    fn shares_room(&mut self, name: &str) -> Result<bool, Halt> {
        let nick = self.nick.to_ascii_lowercase();
        let users = self.users(vec![nick.as_str().into(), name.into()])?;
        let own = users.iter().find(|user| user.name == nick);
        let mut rooms = users.iter().filter(|user| user.name == name).flat_map(|user| &user.rooms);
        Ok(own.is_some_and(|own| rooms.any(|room| own.rooms.contains(room))))
    }

    fn add_who(&mut self, user: &UserStatus, channel: &str, sign: &str, fields: Option<&str>) {
        let here = if user.away.is_some() { "G" } else { "H" };
        let flags = [here, if user.profile.is_bot { "B" } else { "" }, sign].concat();
        let (shown, login, real_name) = shown(user);
        let network = &self.names.network;
        // Users move between servers, and clients keep this answer. WHOIS names the server.
        let server = "*";
        let Some(fields) = fields else {
            let text =
                format!("{channel} {login} {network} {server} {shown} {flags} :0 {real_name}");
            return self.reply("352", text);
        };
        let (fields, token) = fields.split_once(',').unwrap_or((fields, "0"));
        let account = if user.logged_in { &*user.name } else { "0" };
        let values =
            WHO_FIELDS.chars().filter(|field| fields.contains(*field)).map(|field| match field {
                't' => token,
                'c' => channel,
                'u' => login,
                // The address of a user is private.
                'i' => "255.255.255.255",
                'h' => network,
                's' => server,
                'n' => shown,
                'f' => &flags,
                'a' => account,
                'o' => "n/a",
                'r' => real_name,
                _ => "0",
            });
        let mut values: Vec<String> = values.map(str::to_string).collect();
        if let Some(last) = values.last_mut().filter(|_| fields.contains('r')) {
            last.insert(0, ':');
        }
        self.reply("354", values.join(" "));
    }

    pub(super) fn whois(&mut self, line: &Line) -> Result<(), Halt> {
        // The first of two parameters is a server.
        let nick = word(line.params.last().copied().unwrap_or_default());
        if let Some(user) = self.named_user(nick)? {
            let (shown, login, real_name) = shown(&user);
            let network = &self.names.network;
            self.reply("311", format!("{shown} {login} {network} * :{real_name}"));
            let gets_both = self.capabilities.has("multi-prefix");
            let mut channels = Vec::new();
            for room_id in &user.rooms {
                if let Ok(name) = room_id.parse()
                    && let Some(status) = self.status_of(&name)?
                {
                    channels
                        .push([prefix_of(&status, &user.name, gets_both), "#", room_id].concat());
                }
            }
            self.reply_list("319", &format!("{shown} :"), &channels, " ");
            let server = self.names.server_of(user.node.as_str());
            self.reply("312", format_args!("{shown} {server} :{}", self.names.network));
            if let Some(away) = &user.away {
                self.reply("301", format_args!("{shown} :{away}"));
            }
            if user.profile.is_bot {
                self.reply("335", format_args!("{shown} :is a bot"));
            }
            if user.logged_in {
                self.reply("330", format_args!("{shown} {} :is logged in as", user.name));
            }
        } else {
            self.reply("401", format_args!("{nick} :No such nick"));
        }
        self.reply("318", format_args!("{nick} :End of /WHOIS list"));
        Ok(())
    }

    /// WHOWAS: the last users with a name that are gone.
    pub(super) fn whowas(&mut self, line: &Line) -> Result<(), Halt> {
        let nick = line.param(0);
        if nick.is_empty() {
            return Err(self.refuse("431", ":No nickname given"));
        }
        let names = Some(vec![nick.to_ascii_lowercase().into()]);
        let former = UsersRequest { names, former: true, ..UsersRequest::default() };
        let mut users = self.ask_users(former)?.users;
        if let Some(most) = line.param(1).parse().ok().filter(|most| *most > 0) {
            users.truncate(most);
        }
        for user in &users {
            let (shown, login, real_name) = shown(user);
            self.reply("314", format!("{shown} {login} {} * :{real_name}", self.names.network));
        }
        if users.is_empty() {
            self.reply("406", format_args!("{} :There was no such nickname", word(nick)));
        }
        self.reply("369", format_args!("{} :End of WHOWAS", word(nick)));
        Ok(())
    }

    pub(super) fn userhost(&mut self, line: &Line) -> Result<(), Halt> {
        let names =
            line.params.iter().take(5).map(|name| name.to_ascii_lowercase().into()).collect();
        let users = self.users(names)?;
        let hosts = users.iter().map(|user| {
            let (shown, login, _) = shown(user);
            let sign = if user.away.is_some() { '-' } else { '+' };
            format!("{shown}={sign}{login}@{}", self.names.network)
        });
        let hosts: Vec<String> = hosts.collect();
        self.reply("302", format_args!(":{}", hosts.join(" ")));
        Ok(())
    }

    pub(super) fn is_on(&mut self, line: &Line) -> Result<(), Halt> {
        let names = line.params.iter().flat_map(|names| names.split(' '));
        let users = self.users(names.map(|name| name.to_ascii_lowercase().into()).collect())?;
        let names: Vec<&str> = users.iter().map(|user| shown(user).0).collect();
        self.reply_list("303", ":", if names.is_empty() { &[""] } else { &names[..] }, " ");
        Ok(())
    }

    pub(super) fn lusers(&mut self) -> Result<(), Halt> {
        let nobody = UsersRequest { names: Some(Vec::new()), ..UsersRequest::default() };
        let users = self.ask_users(nobody)?.count;
        let answer = self.ask(Request::Status(StatusRequest::default()))?;
        let Some(status) = content_of::<ClusterStatus>(answer) else { return Ok(()) };
        let (clients, servers) =
            (status.limits.get("clients").map_or(0, |it| it.now), status.ring.len());
        let rooms = status.limits.get("rooms").map_or(0, |it| it.now);
        self.reply(
            "251",
            format_args!(":There are {users} users and 0 invisible on {servers} servers"),
        );
        self.reply("254", format_args!("{rooms} :channels formed"));
        self.reply(
            "255",
            format_args!(":I have {clients} clients and {} servers", servers.saturating_sub(1)),
        );
        self.reply("265", format_args!(":Current local users {clients}"));
        self.reply("266", format_args!(":Current global users {users}"));
        Ok(())
    }
}

/// How `user` is shown: the nick, the login name and the real name.
pub(super) fn shown(user: &UserStatus) -> (&str, &str, &str) {
    let or_name = |text| if str::is_empty(text) { user.name.as_str() } else { text };
    let profile = &user.profile;
    (or_name(&profile.shown), or_name(&profile.login), or_name(&profile.real_name))
}
