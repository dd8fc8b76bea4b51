//! The commands of the terminal client: their help, and how their arguments are parsed.

use jiff::{ToSpan, ZonedDateTime};

use crate::client::Change;
use crate::domain::ids::Name;
use crate::domain::input::{duration, keyword, name::new_user};
use crate::protocol::content::{AccessChange, Away, Kick, Mode, ModeChange, Rename, TopicChange};

/// A start time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Since {
    /// `15m`: this many milliseconds ago.
    Ago(u64),
    /// `10:30`: the most recent time at which the user's clock showed this.
    Clock(i8, i8),
}

impl Since {
    /// The start time as seen from `now`, in milliseconds since 1970.
    pub fn at(self, now: &ZonedDateTime) -> u64 {
        let ms =
            |time: &ZonedDateTime| u64::try_from(time.timestamp().as_millisecond()).unwrap_or(0);
        match self {
            Self::Ago(ago) => ms(now).saturating_sub(ago),
            Self::Clock(hour, minute) => {
                let then =
                    now.date().at(hour, minute, 0, 0).to_zoned_datetime(now.time_zone().clone());
                let then = then.unwrap_or_else(|_| now.clone());
                let yesterday = then.checked_sub(1.day()).unwrap_or_else(|_| then.clone());
                ms(if then > *now { &yesterday } else { &then })
            }
        }
    }

    /// Parses `15m`, `90s`, `2h`, `1d` or `10:30`.
    pub fn parse(text: &str) -> Option<Self> {
        if let Some((hours, minutes)) = text.split_once(':') {
            let (hour, minute) = (hours.parse().ok()?, minutes.parse().ok()?);
            let is_time = (0..24).contains(&hour) && (0..60).contains(&minute);
            return is_time.then_some(Self::Clock(hour, minute));
        }
        duration(text).ok().map(|ago| Self::Ago(ago.as_millis() as u64))
    }
}

/// The text of `/help`, one line per command.
const HELP: &str = "\
/rooms                 list the rooms of the cluster, and yours with what is unread
/join ROOM             join a room by its name or title, and talk there
/room new TITLE        make a room with a title in any script
/room CHANGE           change this room: title TEXT, about TEXT, default, optional; leave ends your membership
/room private          make this room private, and keep its members; /room public opens it to all
/leave [ROOM]          leave this room, or another one
/who [ROOM]            list the members of this room, or of another one
/msg NAME [TEXT]       send a private message; without a text, talk to NAME until you join a room
/me TEXT               say what you do
/nick NAME             take another name, if yours is not that of an account
/away [TEXT]           tell others that you are away; without a text, that you are back
/topic [TEXT]          show or set the topic of this room; /topic -delete removes it
/kick NAME [REASON]    remove somebody from this room, if you are its moderator
/op NAME               make somebody a moderator of this room; /deop NAME ends that
/history [N]           show the last N messages of this room (20)
/history since TIME    show messages since 10:30, or since 15m, 2h or 1d ago
/search QUERY          find messages: words, \"a phrase\", from:NAME, in:ROOM, after:2026-01-31, before:2026-03-01
/more                  show older results of that search
/delete [N]            delete your last message here, the Nth last, number #N, or one by its id
/edit [#N] [TEXT]      replace the text of your last message here, or of number N; without a text, change it in place
/reply [#N] TEXT       answer the last message of somebody else here, or number N
/thread [#N]           show a message with its replies
/react [#N] EMOJI      react with an emoji or its name, such as :tada:; /unreact takes that back
/also [#N] TEXT        reply in the thread, and to the room as well
/follow [#N]           be told of the replies to a message; /unfollow ends that
/pin [#N]              pin a message in its room; /unpin ends that, and /pins shows them
/save [#N]             keep a message for yourself; /unsave ends that, and /saved shows them
/unread [#N]           mark this room as unread from a message on
/favourite             make this room a favourite; /unfavourite ends that
/doing [TEXT]          set your status; without a text, remove it
/quiet TIME            get no notifications for 2h, or daily at 22:00-07:00 [ZONE]; /quiet off ends both
/remind TIME TEXT      remind yourself in 20m, at 17:00, tomorrow 9:00, or on 2027-03-29
/later TIME TEXT       send a message to this room at that time
/timers [CHANGE]       list both, or change one: cancel ID, move ID TIME, edit ID TEXT
/groups [CHANGE]       list named groups such as @support; for an admin: set GROUP NAME…, remove GROUP
/commands [CHANGE]     list the commands of bots; for an admin: set NAME BOT [HINT], remove NAME
/call                  post the link to a new call
/mentions [more]       show your mentions, replies and invitations, or older ones
/mute                  be told only of @your-name in this room; /unmute ends that
/people                list the accounts
/name TEXT             set the name that others see; /name -delete removes it
/group NAME NAME…      talk with two or more others
/private ROOM [NAME…]  make a private room, and invite these users; put a title in quotes: \"Secret Plans\"
/invite NAME           invite somebody to this room; /uninvite NAME takes that back
/upload PATH           share a file in this room
/download #3 [FOLDER]  save the files of a message
/stats                 show how much is stored
/access CHANGE         set who uses this room: public, read-only, archived, open, invite NAME, exclude NAME
/access private        make it private, and remove all who were not let in by /access invite or while it was private
/user …                manage accounts, if you are an admin; /user alone lists the commands
/status                show the status of the cluster
/why                   explain whether you can write, and if not, why
/help                  show this text
/quit                  leave; ctrl-d does the same
//COMMAND              send /COMMAND as text";

/// The beginnings of the lines that are left out in the design `ring`, which does not support these commands.
const WITH_LOG: [&str; 40] = [
    "/commands",
    "/remind",
    "/later",
    "/timers",
    "/call",
    "/also",
    "/follow",
    "/pin",
    "/save",
    "/unread",
    "/favourite",
    "/doing",
    "/quiet",
    "/room ",
    "/upload",
    "/download",
    "/edit",
    "/reply",
    "/thread",
    "/react",
    "/mentions",
    "/mute",
    "/people",
    "/name",
    "/group",
    "/private",
    "/invite",
    "/history since",
    "/search",
    "/more",
    "/delete",
    "/stats",
    "/access",
    "/user",
    "/msg",
    "/nick",
    "/away",
    "/topic",
    "/kick",
    "/op",
];

/// The text of `/help` in a cluster of `design`.
pub(crate) fn help(design: &str) -> String {
    let lines = HELP.lines().filter(|line| {
        design != "ring" || !WITH_LOG.iter().any(|command| line.starts_with(command))
    });
    lines.collect::<Vec<_>>().join("\n")
}

/// The commands of [`help`], such as `/join`.
pub fn words(design: &str) -> impl Iterator<Item = String> + use<> {
    let help = help(design);
    let words = help.lines().filter_map(|line| line.split_whitespace().next());
    let mut words: Vec<String> =
        words.filter(|word| !word.starts_with("//")).map(String::from).collect();
    words.dedup();
    words.into_iter()
}

/// The number with which `words` begin, such as `#3`, and the rest.
pub(super) fn numbered(words: &str) -> (Option<u64>, &str) {
    let (first, rest) = words.split_once(char::is_whitespace).unwrap_or((words, ""));
    let number = first.strip_prefix('#').and_then(|digits| digits.parse().ok());
    (number, if number.is_some() { rest.trim_start() } else { words })
}

/// Splits words that begin with the name of a user.
pub(crate) fn user_and_rest(words: &str) -> Result<(Name, &str), String> {
    let (name, rest) = words.split_once(char::is_whitespace).unwrap_or((words, ""));
    let user = new_user(name).map_err(|fault| format!("the user name {fault}"))?;
    Ok((user, rest.trim()))
}

/// Parses the argument of `/away`, `/topic`, `/kick`, `/nick`, `/op` or `/deop`, which is `word`.
pub fn change(word: &str, argument: &str) -> Result<Change, String> {
    match word {
        "away" => return Ok(Change::Away(Away { text: argument.into() })),
        "topic" => {
            let text = if argument == "-delete" { "" } else { argument };
            return Ok(Change::Topic(TopicChange { text: text.into() }));
        }
        _ => {}
    }
    let (user, rest) = user_and_rest(argument)?;
    let change = match word {
        "kick" => return Ok(Change::Kick(Kick { user, reason: rest.into() })),
        _ if !rest.is_empty() => return Err(format!("use /{word} {user}")),
        "nick" => return Ok(Change::Rename(Rename { name: user })),
        "op" => ModeChange::Moderator(user),
        _ => ModeChange::Member(user),
    };
    Ok(Change::Mode(Mode { change }))
}

/// Parses the argument of `/access`.
pub(crate) fn access_change(text: &str) -> Option<AccessChange> {
    let text = keyword(text);
    Some(match text.split_once(char::is_whitespace) {
        Some(("invite", name)) => AccessChange::Invite(new_user(name).ok()?),
        Some(("exclude", name)) => AccessChange::Exclude(new_user(name).ok()?),
        Some(_) => return None,
        None => match text.as_str() {
            "public" => AccessChange::Public,
            "private" => AccessChange::Private,
            "open" => AccessChange::Open,
            "read-only" => AccessChange::ReadOnly,
            "archived" => AccessChange::Archived,
            _ => return None,
        },
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_change_of_access_needs_its_argument() {
        assert_eq!(access_change("invite Bob"), Some(AccessChange::Invite("bob".parse().unwrap())));
        assert_eq!((access_change("invite"), access_change("secret")), (None, None));
    }

    #[test]
    fn a_change_names_a_user_or_has_a_text() {
        let topic = |text: &str| Ok(Change::Topic(TopicChange { text: text.into() }));
        assert_eq!(change("topic", "new plans"), topic("new plans"));
        assert_eq!(change("topic", "-delete"), topic(""));
        assert_eq!(change("away", ""), Ok(Change::Away(Away::default())));
        let kick = Kick { user: "bob".parse().unwrap(), reason: "too loud".into() };
        assert_eq!(change("kick", "Bob  too loud"), Ok(Change::Kick(kick)));
        let moderator = ModeChange::Moderator("bob".parse().unwrap());
        assert_eq!(change("op", "bob"), Ok(Change::Mode(Mode { change: moderator })));
        let rename = Rename { name: "bobby".parse().unwrap() };
        assert_eq!(change("nick", "Bobby"), Ok(Change::Rename(rename)));
        for (word, argument) in
            [("kick", ""), ("nick", "my name"), ("op", "bob eve"), ("deop", "Bob+Eve")]
        {
            assert!(change(word, argument).is_err(), "/{word} {argument}");
        }
    }

    #[test]
    fn a_time_is_the_last_one_that_fits() {
        let noon: ZonedDateTime = "2026-03-29T12:00+01:00[+01:00]".parse().unwrap();
        let ms = |time: &str| Since::Ago(0).at(&time.parse().unwrap());
        let at = |text: &str| Since::parse(text).unwrap().at(&noon);
        assert_eq!(at("10:30"), ms("2026-03-29T10:30+01:00[+01:00]"));
        assert_eq!(at("12:30"), ms("2026-03-28T12:30+01:00[+01:00]"), "yesterday");
        assert_eq!(at("2h"), ms("2026-03-29T10:00+01:00[+01:00]"));
        assert_eq!(at("99999999d"), 0);
        for wrong in ["", "m", "24:00", "10:60", "10:30:1", "1x", "-1m", "99999999999999999d", "5é"]
        {
            assert_eq!(Since::parse(wrong), None, "{wrong:?}");
        }
    }

    #[test]
    fn no_bot_can_have_a_command_of_the_terminal() {
        let reserved: Vec<_> =
            crate::protocol::content::bots::BUILT_IN_COMMANDS.split(' ').collect();
        let named = HELP.split_whitespace().filter_map(|word| word.strip_prefix('/'));
        for name in named.filter(|name| name.bytes().all(|byte| byte.is_ascii_lowercase())) {
            assert!(reserved.contains(&name), "/{name}");
        }
    }

    #[test]
    fn the_help_leaves_out_what_the_design_lacks() {
        assert!(help("raft").contains("/delete") && !help("ring").contains("/delete"));
        assert!(words("ring").any(|word| word == "/history"));
    }
}
