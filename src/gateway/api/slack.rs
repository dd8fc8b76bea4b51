//! Slack's Web API and Socket Mode, for a team's own Slack bots. `docs/integrate/bots.md` lists what is supported.
//!
//! ```text
//!   POST /api/chat.postMessage           a method; its token is that of an account
//!   GET  /api/slack/socket/TICKET        Socket Mode
//!   POST /api/slack/response/TICKET      the `response_url` of a slash command or a click
//!   POST /api/slack/upload/files/…       the bytes of a file
//! ```
//!
//! Like the rest of the [API](super), it only translates: each request runs in an ordinary session, and the server checks all rights.

mod arguments;
mod channels;
mod chat;
mod clicks;
mod envelopes;
mod exactly;
mod failure;
mod file_list;
mod file_view;
mod files;
mod groups;
mod history;
mod ids;
mod members;
mod modals;
mod mrkdwn;
mod open_sockets;
mod pins;
mod responses;
mod socket;
mod ticket;
mod unsettled;
mod users;
mod view;

use std::collections::{BTreeMap, BTreeSet};
use std::io::Read;

use serde::Serialize;
use serde_json::Value;
use serde_json::value::{RawValue, to_raw_value};

use self::arguments::Arguments;
use self::failure::{Failure, Outcome};
use self::ids::Ids;
pub(crate) use self::open_sockets::OpenSockets;
use super::bot::Bot;
use super::call::{Call, token_in, unread};
use super::{Answer, json};

/// What `auth.test` reports. A token has the rights of its account, whatever the scope.
const SCOPES: &str = "app_mentions:read,channels:history,channels:manage,channels:read,chat:write,commands,connections:write,\
    files:read,files:write,groups:history,groups:read,groups:write,im:history,im:read,im:write,mpim:history,mpim:read,mpim:write,\
    pins:read,pins:write,reactions:read,reactions:write,team:read,usergroups:read,users:read";
/// The longest body of a request that has its token in the body, in bytes. Anybody can send such a request.
const ANONYMOUS_BYTES_MAX: u64 = 64 * 1024;

/// One call of a method.
struct Method<'a, 'b> {
    bot: Bot<'a, 'b>,
    args: Arguments,
    ids: Ids<'a>,
    /// A word for each part of the request that had no effect.
    warnings: BTreeSet<String>,
    /// The answer's long lists.
    lists: Lists,
}

/// Lists by their names. Each item is JSON already: a tree of values would take longer to build than the server needs to read the item.
type Lists = BTreeMap<&'static str, Vec<Box<RawValue>>>;

/// An item of [`Lists`].
fn item(view: &impl Serialize) -> Box<RawValue> {
    to_raw_value(view).expect("answers have string keys")
}

/// The answer of a method.
#[derive(Serialize)]
struct Success {
    #[serde(flatten)]
    lists: Lists,
    #[serde(flatten)]
    fields: Value,
}

impl<'a, 'b> Method<'a, 'b> {
    fn new(bot: Bot<'a, 'b>, args: Arguments, base: String) -> Self {
        let ids = Ids::new(bot.client.server, &bot.name, base);
        Self { bot, args, ids, warnings: BTreeSet::new(), lists: Lists::new() }
    }

    /// The answer of `handler`, with the lists and the warnings.
    fn run(mut self, handler: impl FnOnce(&mut Self) -> Outcome<Value>) -> Outcome<Success> {
        let mut fields = handler(&mut self)?;
        fields["ok"] = true.into();
        if !self.warnings.is_empty() {
            let warnings = Vec::from_iter(self.warnings);
            fields["warning"] = warnings.join(",").into();
            fields["response_metadata"]["warnings"] = warnings.into();
        }
        Ok(Success { lists: self.lists, fields })
    }
}

type Handler = fn(&mut Method) -> Outcome<Value>;

fn handler_of(method: &str) -> Option<Handler> {
    Some(match method {
        "auth.test" => users::identity,
        "team.info" => users::team,
        "users.info" => users::info,
        "bots.info" => users::bot,
        "users.list" => users::list,
        "users.conversations" => channels::of_user,
        "usergroups.list" => groups::list,
        "usergroups.users.list" => groups::members,
        "conversations.rename" => channels::rename,
        "conversations.archive" => channels::archive,
        "conversations.list" => channels::list,
        "conversations.create" => channels::create,
        "conversations.info" => channels::info,
        "conversations.open" => channels::open,
        "conversations.setTopic" => channels::set_topic,
        "conversations.members" => members::list,
        "conversations.invite" => members::invite,
        "conversations.join" => members::join,
        "conversations.leave" => members::leave,
        "conversations.history" => history::of_channel,
        "conversations.replies" => history::of_thread,
        "chat.postMessage" => chat::post,
        "chat.postEphemeral" => chat::post_ephemeral,
        "chat.getPermalink" => chat::permalink,
        "chat.update" => chat::update,
        "chat.delete" => chat::delete,
        "reactions.add" => |method| chat::react(method, false),
        "reactions.remove" => |method| chat::react(method, true),
        "reactions.get" => chat::reactions,
        "pins.add" => |method| pins::set(method, false),
        "pins.remove" => |method| pins::set(method, true),
        "pins.list" => pins::list,
        "files.list" => file_list::list,
        "files.delete" => files::delete,
        "files.info" => files::info,
        "files.getUploadURLExternal" => files::reserve,
        "files.completeUploadExternal" => files::share,
        "apps.connections.open" => socket::address,
        "views.open" | "dialog.open" => modals::refuse,
        _ => return None,
    })
}

/// Answers `call` if its path is one of Slack's.
pub(super) fn serve(call: &mut Call) -> Option<Answer> {
    let head = call.head;
    let path = head.request.path.strip_prefix("/api/")?.trim_start_matches('/');
    let answer = match path.strip_prefix("slack/").and_then(|rest| rest.split_once('/')) {
        Some(("socket", ticket)) => socket::serve(call, ticket),
        Some(("response", ticket)) => responses::respond(call, ticket),
        Some(("upload", path)) => files::receive(call, path),
        _ if path == "v1" || path.contains('/') => return None,
        _ => {
            let response = match call_method(call, path) {
                Ok(answer) => json(200, &answer),
                Err(failure) => failure.to_response(200),
            };
            Ok(response.with_header("x-oauth-scopes", SCOPES).into())
        }
    };
    // These addresses are not called through an SDK's client, which would look into the body.
    Some(answer.unwrap_or_else(|failure| failure.to_response(failure.own_status()).into()))
}

/// The address under which the client has reached the chat, such as `https://chat.example.org`.
fn base_of(call: &Call) -> String {
    let is_proxied_tls = call.head.header("x-forwarded-proto") == Some("https");
    let scheme = if call.client.conn.is_encrypted() || is_proxied_tls { "https" } else { "http" };
    format!("{scheme}://{}", call.head.request.host.as_deref().unwrap_or_default())
}

fn call_method(call: &mut Call, name: &str) -> Outcome<Success> {
    let unknown = || Failure::new("unknown_method", "Roundtable does not have this method");
    let handler = handler_of(name).ok_or_else(unknown)?;
    let (base, query, content_type) = (base_of(call), &call.head.query, call.content_type());
    let (bot, args) = if call.bearer().is_ok() {
        let (bot, body) = call.bot_and_body(call.token()?)?;
        let args =
            bot.client.seats.parse(&body, |body| Arguments::parse(query, content_type, body))?;
        (bot, args)
    } else {
        let mut body = Vec::new();
        call.body.take(ANONYMOUS_BYTES_MAX + 1).read_to_end(&mut body).map_err(unread)?;
        let fits = body.len() as u64 <= ANONYMOUS_BYTES_MAX;
        let parse = |body: &[u8]| Arguments::parse(query, content_type, body);
        let args = fits.then(|| call.client.seats.parse(&body, parse)).transpose()?;
        let advice = "send the token as `Authorization: Bearer TOKEN`, or in a body of up to 64 KiB; a URL must not have it";
        let missing = || Failure::new("not_authed", advice);
        let args = args.ok_or_else(missing)?;
        let token = token_in(&args.text("token").ok_or_else(missing)?);
        (call.client.bot(token.ok_or_else(super::ApiError::invalid_token)?)?, args)
    };
    Method::new(bot, args, base).run(handler)
}

/// Parses `data` as each part of a request, for the fuzzer.
#[cfg(any(test, fuzzing))]
pub(super) fn play(data: &[u8]) {
    let text = String::from_utf8_lossy(data);
    for media_type in ["application/json", "multipart/form-data", ""] {
        let _ = Arguments::parse(&text, media_type, data).map(|args| args.list("blocks"));
    }
    if let Some(moment) = ids::moment_of(&text) {
        assert_eq!(ids::moment_of(&ids::ts(moment)), Some(moment));
    }
    if let Some(name) = ids::name_in(&text, 'U') {
        assert_eq!(ids::id_of('U', &name), text);
    }
    assert!(ticket::open(&text, 0, |_| vec![crate::domain::Token::new([0; 16]).id()]).is_none());
    mrkdwn::of_markdown(
        &text,
        &crate::protocol::content::bots::Context::default(),
        str::to_string,
        |name| Some(name.into()),
    );
    super::form::play(data);
}
