//! The beginning of a connection: CAP, NICK, USER, PASS and AUTHENTICATE, until the client is a session of the server.
//!
//! ```text
//!   guest     NICK, USER [, CAP END]                       ──▶ CLIENT_JOIN ──▶ 001 … or 433: the client tries another name
//!   account   AUTHENTICATE PLAIN, or PASS for its nick     ──▶ CLIENT_JOIN with the password
//! ```
//!
//! A client that has logged in with SASL has the name of its account as its nick, whatever it says in NICK.
//!
//! Nobody is left waiting: a refusal is one that clients answer, such as 433 or 904, or else the connection ends with ERROR and the reason.

use data_encoding::BASE64;

use super::account::Account;
use super::history::{MESSAGES_MAX, Missed};
use super::modes::{CHANNEL_MODES, MODES_MAX};
use super::render::Names;
use super::revisions::NOTICES;
use super::session::{Halt, Session};
use super::users::MONITORED_MAX;
use super::{Line, VERSION};
use crate::domain::formatting::unformatted;
use crate::domain::ids::{Name, partner};
use crate::protocol::content::login::SessionRequest;
use crate::protocol::content::{ClientJoin, Leave, Profile, Rename, Welcome, Wishes};
use crate::protocol::{Code, FromEvent, Message, Refusal, Request};

/// The length of a full line of AUTHENTICATE. Another one follows it.
const SASL_LINE_BYTES: usize = 400;
/// The longest SASL answer, in bytes.
const SASL_BYTES_MAX: usize = 4 * SASL_LINE_BYTES;

/// The most lines of a client before it has registered. Clients need about ten. They cost the server time, and nobody knows
/// yet who should pay for it.
const LINES_MAX: usize = 100;

/// How many targets a command may have, as clients are told.
const TARGETS: &str = "TARGMAX=JOIN:,PART:,NAMES:,PRIVMSG:4,NOTICE:4,KICK:";

/// What a client has said so far.
#[derive(Debug, Default)]
pub(super) struct Registration {
    /// The number of lines.
    lines: usize,
    nick: Option<String>,
    /// The login name and the real name.
    user: Option<(String, String)>,
    password: Option<String>,
    /// Whether the client negotiates capabilities. Then it ends that with CAP END.
    negotiates: bool,
    /// The received part of a SASL answer. `None` if the client has not chosen a mechanism.
    sasl: Option<String>,
    /// The account with which the client has logged in.
    account: Option<String>,
}

impl Session<'_> {
    /// Counts a line. A client that sends too many before it registers is disconnected.
    pub(super) fn count_line(&mut self) -> Result<(), Halt> {
        let Some(registration) = self.registration.as_deref_mut() else { return Ok(()) };
        registration.lines += 1;
        if registration.lines <= LINES_MAX {
            return Ok(());
        }
        self.add("ERROR :Too many lines before the registration");
        self.finish(None);
        Err(Halt::Ended)
    }

    /// Call after a line was refused. If the client has not registered, it would wait for its welcome in vain: the connection ends.
    pub(super) fn end_registration(&mut self, reason: &str) -> Result<(), Halt> {
        if self.is_registered() {
            return Ok(());
        }
        Err(self.end(format_args!("Registration failed: {reason}")))
    }

    /// Tells a client that has not registered in time what is missing.
    pub(super) fn time_out(&mut self) {
        let missing = match self.registration.as_deref() {
            None => return,
            Some(Registration { nick: None, .. }) => "NICK with a valid, free name",
            Some(Registration { user: None, .. }) => "USER",
            Some(_) => "CAP END",
        };
        self.add(format_args!("ERROR :Registration timed out while waiting for {missing}"));
        self.finish(None);
    }

    pub(super) fn cap(&mut self, line: &Line) -> Result<(), Halt> {
        let (subcommand, rest) = (line.param(0).to_ascii_uppercase(), line.param(1));
        let start = format!(":{} CAP {}", self.names.server, self.nick);
        let begins = matches!(subcommand.as_str(), "LS" | "REQ");
        if let Some(registration) = self.registration.as_deref_mut().filter(|_| begins) {
            registration.negotiates = true;
        }
        match subcommand.as_str() {
            "LS" => {
                let with_values = rest.parse().is_ok_and(|version: u32| version >= 302);
                self.add(format_args!("{start} LS :{}", self.offered.names(with_values)));
            }
            "LIST" => self.add(format_args!("{start} LIST :{}", self.capabilities.names(false))),
            "REQ" => {
                match self.capabilities.after(rest).filter(|all| self.offered.includes(*all)) {
                    Some(capabilities) => {
                        self.add(format_args!("{start} ACK :{rest}"));
                        self.capabilities = capabilities;
                        self.client.set_capabilities(capabilities);
                    }
                    None => self.add(format_args!("{start} NAK :{rest}")),
                }
            }
            "END" => {
                if let Some(registration) = self.registration.as_deref_mut() {
                    registration.negotiates = false;
                    return self.try_register();
                }
            }
            _ => self.reply("410", format_args!("{} :Invalid CAP command", word(line.param(0)))),
        }
        Ok(())
    }

    pub(super) fn register(&mut self, line: &Line) -> Result<(), Halt> {
        let command = line.command.as_str();
        let Some(registration) = self.registration.as_deref_mut() else {
            if command == "NICK" {
                return self.rename(line);
            }
            return Err(self.refuse("462", ":You have registered; connect again to log in"));
        };
        match command {
            "NICK" => match name_of(line.param(0)) {
                Ok(_) => registration.nick = Some(line.param(0).into()),
                Err((number, text)) => self.reply(number, text),
            },
            "USER" if line.params.len() < 4 || line.param(3).is_empty() => {
                self.too_few("USER");
                return self.end_registration("USER needs a login name, 0, * and a real name");
            }
            "USER" => {
                let login = Some(line.param(0)).filter(|login| Profile::is_login(login));
                let login = profile_text(login.unwrap_or_default());
                registration.user = Some((login, profile_text(line.param(3))));
            }
            "PASS" => match line.params.first() {
                None => self.too_few("PASS"),
                Some(password) => registration.password = Some((*password).into()),
            },
            "AUTHENTICATE" => return self.authenticate(line.param(0)),
            _ => {}
        }
        self.try_register()
    }

    /// Registers the client once it has said everything.
    fn try_register(&mut self) -> Result<(), Halt> {
        let Some(registration) = self.registration.as_deref_mut() else { return Ok(()) };
        if registration.negotiates || registration.user.is_none() {
            return Ok(());
        }
        let Some(nick) = registration.nick.clone() else { return Ok(()) };
        if let Some(account) = registration.account.take() {
            // The nick is the account's name, but the client may choose its case.
            let nick = if nick.eq_ignore_ascii_case(&account) { nick } else { account };
            // NICK and USER may have come after the login.
            self.set_profile(self.profile(&nick))?;
            return self.welcome(nick);
        }
        let password = registration.password.clone();
        if registration.sasl.take().is_some() {
            self.reply("906", ":The login was aborted");
        }
        if self.link.is_in_use(&nick.to_ascii_lowercase()) && password.is_none() {
            return Err(self.refuse_nick("433", &nick, "The name is in use"));
        }
        let has_password = password.is_some();
        match self.log_in(&nick, password)? {
            Ok(is_authenticated) => {
                self.welcome(nick)?;
                if has_password && !is_authenticated {
                    let text =
                        "This server has no accounts: you are a guest, whatever your password";
                    self.reply("NOTICE", format_args!(":{text}"));
                }
                Ok(())
            }
            Err(error) => Err(match error.code {
                Code::NameInUse => self.refuse_nick("433", &nick, &error.reason),
                Code::InvalidName => self.refuse_nick("432", &nick, &error.reason),
                Code::PasswordNeeded
                | Code::WrongPassword
                | Code::ChoosePassword
                | Code::CodeNeeded
                | Code::FactorNeeded
                | Code::PasswordsOff => {
                    self.reply("464", format_args!(":{}", error.reason));
                    self.end(error.reason)
                }
                _ => self.end(error.reason),
            }),
        }
    }

    fn refuse_nick(&mut self, number: &str, nick: &str, reason: &str) -> Halt {
        if let Some(registration) = self.registration.as_deref_mut() {
            registration.nick = None;
        }
        self.refuse(number, format_args!("{nick} :{reason}"))
    }

    /// What the client has said about its user, who is shown as `nick`.
    fn profile(&self, nick: &str) -> Profile {
        let registration = self.registration.as_deref();
        let (login, real_name) =
            registration.and_then(|registration| registration.user.clone()).unwrap_or_default();
        Profile {
            shown: nick.into(),
            login,
            real_name,
            has_no_positions: true,
            ..Profile::default()
        }
    }

    /// Begins a session of the server. Returns whether the password was accepted: without accounts, a server ignores a wrong one.
    fn log_in(
        &mut self,
        user: &str,
        password: Option<String>,
    ) -> Result<Result<bool, Refusal>, Halt> {
        self.link.open();
        let profile = Some(self.profile(user));
        let join =
            ClientJoin { password: password.map(Into::into), profile, ..ClientJoin::default() };
        let wishes = Wishes { accepts: NOTICES.into(), ..Wishes::default() };
        let login = SessionRequest { join, wishes, ..SessionRequest::default() };
        Ok(self.ask(Message::new(user, Request::ClientJoin(login.into())))?.map(|(answer, _)| {
            let told = Welcome::from_event(answer.content);
            let missed_since = told.as_ref().and_then(|told| told.missed_since);
            let is_authenticated = told.is_some_and(|told| told.authenticated);
            self.missed = missed_since.map(Missed::new);
            self.account = (is_authenticated && self.has_log()).then(|| Account::new(missed_since));
            is_authenticated
        }))
    }

    /// AUTHENTICATE: the mechanism, then the answer in one or several lines.
    fn authenticate(&mut self, text: &str) -> Result<(), Halt> {
        let Some(registration) = self.registration.as_deref_mut() else { return Ok(()) };
        if registration.account.is_some() {
            return Err(self.refuse("907", ":You have logged in already"));
        }
        if text == "*" {
            registration.sasl = None;
            return Err(self.refuse("906", ":The login was aborted"));
        }
        let Some(answer) = &mut registration.sasl else {
            if text.eq_ignore_ascii_case("PLAIN") {
                registration.sasl = Some(String::new());
                self.add("AUTHENTICATE +");
            } else {
                self.reply("908", "PLAIN :are available SASL mechanisms");
                self.reply("904", ":This mechanism is not available");
            }
            return Ok(());
        };
        if text.len() > SASL_LINE_BYTES || answer.len() + text.len() > SASL_BYTES_MAX {
            registration.sasl = None;
            let number = if text.len() > SASL_LINE_BYTES { "905" } else { "904" };
            return Err(self.refuse(number, ":The SASL message is too long"));
        }
        answer.push_str(if text == "+" { "" } else { text });
        if text.len() == SASL_LINE_BYTES {
            return Ok(());
        }
        let answer = registration.sasl.take().unwrap_or_default();
        let Some((user, password)) = plain_login(&answer) else {
            return Err(self.refuse("904", ":This is no answer to PLAIN"));
        };
        match self.log_in(&user, Some(password))? {
            Ok(false) => {
                // The client has not asked to be a guest with this name. Before the welcome, the connection outlasts the session.
                if let Err(error) = self.ask(Request::ClientLeave(Leave::default()))? {
                    return self.end_registration(&error.reason);
                }
                self.reply("904", ":This server has no accounts");
            }
            Ok(true) => {
                let account = user.to_ascii_lowercase();
                let source = self.names.source(&account);
                self.reply(
                    "900",
                    format_args!("{source} {account} :You are now logged in as {account}"),
                );
                self.reply("903", ":SASL authentication successful");
                if let Some(registration) = self.registration.as_deref_mut() {
                    registration.account = Some(account);
                }
            }
            Err(error) => self.reply("904", format_args!(":{}", error.reason)),
        }
        Ok(())
    }

    /// The client is a session of the server.
    fn welcome(&mut self, nick: String) -> Result<(), Halt> {
        self.registration = None;
        self.nick = nick;
        let Names { server, network, .. } = self.names;
        let denied = if self.has_log() { "" } else { " CLIENTTAGDENY=typing" };
        self.reply("001", format_args!(":Welcome to {network}, {}", self.names.source(&self.nick)));
        self.reply("002", format_args!(":Your host is {server}, running {VERSION}"));
        self.reply("003", ":This server keeps your messages when a machine dies");
        self.reply("004", format_args!("{server} {VERSION} Bi Ibeiklmnostv Ibeklov"));
        let mut supported = vec![
            format!("CASEMAPPING=ascii BOT=B CHANTYPES=# PREFIX=(ov)@+ MODES={MODES_MAX} UTF8ONLY"),
            format!("NICKLEN=32 CHANNELLEN=33 NAMELEN={}", Profile::TEXT_BYTES_MAX),
            format!("{TARGETS}{denied} MONITOR={MONITORED_MAX} WHOX ELIST=MNU"),
            format!("CHANMODES={CHANNEL_MODES} NETWORK={network}"),
        ];
        if self.has_log() {
            // These need a replicated log, too.
            let lengths = "TOPICLEN=390 KICKLEN=390 AWAYLEN=390";
            supported.push(format!("CHATHISTORY={MESSAGES_MAX} EXCEPTS INVEX {lengths}"));
        }
        for tokens in supported {
            self.reply("005", format_args!("{tokens} :are supported by this server"));
        }
        self.motd();
        self.add_missed_conversations()?;
        // What is said from now on may come before this answer, so this is last.
        self.receive_as(&self.nick);
        Ok(())
    }

    /// From now on the client is told about others, and gets the private messages of `nick`.
    fn receive_as(&self, nick: &str) {
        let user = nick.to_ascii_lowercase();
        self.names.quotes.forget(|room| partner(room, &user).is_some());
        self.client.set_user(nick);
    }

    pub(super) fn motd(&mut self) {
        self.reply("422", ":There is no message of the day");
    }

    /// NICK of a registered client.
    fn rename(&mut self, line: &Line) -> Result<(), Halt> {
        let nick = line.param(0);
        let name = name_of(nick).map_err(|(number, text)| self.refuse(number, text))?;
        if nick == self.nick {
            return Ok(());
        }
        if !nick.eq_ignore_ascii_case(&self.nick)
            && let Err(error) = self.ask(Request::Rename(Rename { name }))?
        {
            return Err(self.refuse("433", format_args!("{nick} :{}", error.reason)));
        }
        self.add(format_args!(":{} NICK {nick}", self.names.source(&self.nick)));
        self.nick = nick.into();
        self.receive_as(nick);
        Ok(())
    }
}

/// The name for a nick, or else the number and the text of the refusal.
pub(super) fn name_of(nick: &str) -> Result<Name, (&'static str, String)> {
    if nick.is_empty() {
        return Err(("431", ":No nickname given".into()));
    }
    nick.parse().map_err(|fault| ("432", format!("{} :The name {fault}", word(nick))))
}

/// As much of `text` as a [`Profile`] may have. The server would drop the whole of an invalid one.
fn profile_text(text: &str) -> String {
    let text = unformatted(text).replace(char::is_control, " ");
    text[..text.floor_char_boundary(Profile::TEXT_BYTES_MAX)].into()
}

/// The user and the password in an answer to SASL PLAIN: `authorisation NUL user NUL password`.
fn plain_login(answer: &str) -> Option<(String, String)> {
    let bytes = BASE64.decode(answer.as_bytes()).ok()?;
    let text = String::from_utf8(bytes).ok()?;
    let mut parts = text.split('\0');
    let (acts_as, user, password) = (parts.next()?, parts.next()?, parts.next()?);
    let is_own = acts_as.is_empty() || acts_as.eq_ignore_ascii_case(user);
    (is_own && !user.is_empty() && parts.next().is_none()).then(|| (user.into(), password.into()))
}

/// `text` as a parameter before the last one.
pub(super) fn word(text: &str) -> &str {
    let word = text.split(' ').next().unwrap_or_default();
    if word.is_empty() || word.starts_with(':') { "*" } else { word }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn plain_has_three_parts() {
        let read = |text: &str| plain_login(&BASE64.encode(text.as_bytes()));
        let login = Some(("alice".to_string(), "open sesame".to_string()));
        assert_eq!(read("\0alice\0open sesame"), login);
        assert_eq!(read("Alice\0alice\0open sesame"), login);
        for text in ["", "alice\0open sesame", "bob\0alice\0x", "\0alice\0x\0y", "\0\0x"] {
            assert_eq!(read(text), None, "{text:?}");
        }
        assert_eq!(plain_login("%"), None);
    }
}
