//! The protocol of the first release (0.1.0), for clients that were written against it.
//!
//! Such a client has `content.session` in its CLIENT_JOIN. Its connection is translated in both directions:
//!
//! | the client's | the server's |
//! |---|---|
//! | `session`, any text | a session id: the hash of user and text. No secret gives this id |
//! | message ids that contain the session | the session id in its place, so that no reader can continue the session |
//! | message ids with spaces or letters beyond ASCII | `%%`, and the id with these bytes escaped as in a URL |
//! | `token`, in the welcome and instead of the password | a hash of the session id and the account's password hash, which every server has |
//! | names such as `Team Room` or `Lobby` | the name that the stored one became; the client is answered in its own spelling |
//!
//! A session may be easy to guess. So it never proves a login: each connection to an account needs the password or the token.
//!
//! Any other client is translated only if it logs in under the former name of an account, or joins a room such as `Ops` that was kept apart
//! from `ops`. As always, it is answered in small letters.
//!
//! Price: each message is parsed and serialised once more for each such client.

use std::collections::BTreeMap;
use std::fmt;

use parking_lot::Mutex;
use serde::Deserialize;
use serde_json::Value;

use crate::domain::content::Deletion;
use crate::domain::ids::{Name, Named, name_fault, partner};
use crate::domain::{Kind, Message, NodeId, Secret};
use crate::error::RequestError;
use crate::network::frames::Blocks;
use crate::network::translator::{Translated, Translator};

mod ids;

use ids::MessageIds;

/// The most rooms whose spelling one connection remembers.
const ROOMS_MAX: usize = 4096;

/// What the gateway needs to know of the server.
pub(crate) trait Directory {
    /// The name of the user or room that was stored as `old`, if it had to differ from [`Name::of_old`].
    fn kept_apart(&self, named: Named, old: &str) -> Option<Name>;

    /// The hash of the password of the account `user`.
    fn verifier(&self, user: &str) -> Option<&str>;
}

/// The name for `spelled`; `None` if the first release refused it, too.
fn name_for(named: Named, spelled: &str, directory: &dyn Directory) -> Option<Name> {
    let name = || directory.kept_apart(named, spelled).unwrap_or_else(|| Name::of_old(spelled));
    name_fault(spelled).is_none().then(name)
}

/// The room that `msg` joins, if only its capital letters tell it from another one.
fn joins_room_apart(msg: &Message, directory: &dyn Directory) -> Option<Name> {
    let is_wanted = msg.kind() == Kind::JoinRoom && !Name::is_valid(&msg.room_id);
    directory.kept_apart(
        Named::Room,
        Some(&msg.room_id).filter(|it| is_wanted && it.parse::<Name>().is_ok())?,
    )
}

/// The fields of CLIENT_JOIN that tell the protocols apart.
#[derive(Default, Deserialize)]
struct Join {
    session: Option<String>,
    token: Option<String>,
    secret: Option<Secret>,
}

/// The gateway of one connection.
pub(crate) struct FirstClient {
    server_id: NodeId,
    /// A leaf lock.
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// Whether the client has sent a `session`.
    is_first: bool,
    /// The user's name, and how the client spells it.
    user: (String, String),
    /// How the client spells each room, and whether it has joined it.
    rooms: BTreeMap<String, (String, bool)>,
    /// The session id and the client's text for it, unless the client has a secret.
    session: Option<(String, String)>,
    ids: MessageIds,
    /// Present until the CLIENT_JOIN is answered.
    login: Option<Login>,
}

struct Login {
    /// The token for the welcome.
    token: String,
    /// Whether the client gave a token, and whether that is right.
    given: Option<bool>,
}

impl FirstClient {
    /// The gateway for a connection to `server_id`, if its request `msg` needs one.
    pub(crate) fn of(msg: &Message, server_id: &NodeId, directory: &dyn Directory) -> Option<Self> {
        let is_needed = if msg.kind() == Kind::ClientJoin {
            let is_renamed = |name: Name| {
                !name.eq_ignore_ascii_case(&msg.sender_id) && directory.verifier(&name).is_some()
            };
            let spelled = Some(&msg.sender_id).filter(|spelled| !Name::is_valid(spelled));
            msg.content.parse().is_ok_and(|join: Join| join.session.is_some())
                || spelled
                    .and_then(|it| name_for(Named::User, it, directory))
                    .is_some_and(is_renamed)
        } else {
            joins_room_apart(msg, directory).is_some()
        };
        is_needed.then(|| Self { server_id: server_id.clone(), state: Mutex::default() })
    }

    /// Whether the client uses the first protocol, and not only an old name.
    pub(crate) fn is_first(&self) -> bool {
        self.state.lock().is_first
    }

    /// The id of the client's session, unless that depends on a secret.
    pub(crate) fn session_id(&self) -> Option<String> {
        self.state.lock().session.as_ref().map(|(id, _)| id.clone())
    }

    /// Whether the CLIENT_JOIN has the right token. That counts like the secret of its session.
    pub(crate) fn has_token(&self) -> bool {
        self.state.lock().login.as_ref().is_some_and(|login| login.given == Some(true))
    }

    /// Converts a request. One that has to wait is converted again: the names may be known better by then.
    pub(crate) fn request(
        &self,
        mut msg: Message,
        is_new: bool,
        directory: &dyn Directory,
    ) -> Result<Message, RequestError> {
        let mut state = self.state.lock();
        if is_new && msg.kind() == Kind::ClientJoin {
            state.join(&mut msg, directory);
        }
        if !state.is_first {
            state.follow_room(&mut msg, directory);
            return msg.check_id().map(|()| msg);
        }
        msg.message_id = state.ids.for_server(&msg.message_id)?;
        state.convert_room(&mut msg, directory)?;
        if msg.kind() == Kind::Delete
            && let Ok(mut deletion) = msg.content.parse::<Deletion>()
        {
            deletion.target = state.ids.for_server(&deletion.target).unwrap_or(deletion.target);
            if let Some((id, text)) = &state.session
                && deletion.session.as_ref() == Some(text)
            {
                deletion.session = Some(id.clone());
            }
            msg = msg.with_content(&deletion);
        }
        Ok(msg)
    }

    /// Converts a message for the client.
    fn answer(&self, frame: &[u8]) -> Vec<u8> {
        let Ok(mut msg) = serde_json::from_slice::<Value>(frame) else { return frame.into() };
        let mut state = self.state.lock();
        state.finish_login(&mut msg);
        state.spell("", &mut msg);
        msg.to_string().into()
    }
}

impl State {
    fn join(&mut self, msg: &mut Message, directory: &dyn Directory) {
        let Join { session, token, secret } = msg.content.parse().unwrap_or_default();
        let (mut spelled, is_first) = (msg.sender_id.clone(), session.is_some());
        if let Some(name) = name_for(Named::User, &spelled, directory) {
            msg.sender_id = name.into();
        }
        if !is_first {
            spelled = spelled.parse::<Name>().map_or(spelled, String::from);
        }
        *self = Self { is_first, user: (msg.sender_id.clone(), spelled), ..Self::default() };
        let Some(text) = session.filter(|text| secret.is_none() && !text.is_empty()) else {
            return;
        };
        // No name contains a NUL.
        let id_of = |text: &str| Secret::id_without(&format!("session\0{}\0{text}", self.user.1));
        let (id, verifier) = (id_of(&text), directory.verifier(&msg.sender_id));
        let right = Secret::id_without(&format!("token\0{id}\0{}", verifier.unwrap_or_default()));
        // Hashed again, so that the time of the comparison reveals nothing.
        let is_right = |token: String| Secret::id_without(&token) == Secret::id_without(&right);
        let given = token.map(|token| verifier.is_some() && is_right(token));
        self.ids = MessageIds::new(&text, id_of);
        (self.session, self.login) = (Some((id, text)), Some(Login { token: right, given }));
    }

    /// For a client of the present protocol: the room that it has joined as `Ops` is its `ops`, until it leaves.
    fn follow_room(&mut self, msg: &mut Message, directory: &dyn Directory) {
        let small = msg.room_id.to_ascii_lowercase();
        if let Some(name) = joins_room_apart(msg, directory) {
            self.rooms.insert(name.into(), (small.clone(), true));
        }
        let joined =
            self.rooms.iter_mut().find(|(_, (spelled, is_in))| *is_in && *spelled == small);
        if let Some((name, (_, is_in))) = joined {
            *is_in = msg.kind() != Kind::LeaveRoom;
            msg.room_id.clone_from(name);
        }
    }

    fn convert_room(
        &mut self,
        msg: &mut Message,
        directory: &dyn Directory,
    ) -> Result<(), RequestError> {
        let joins = msg.kind() == Kind::JoinRoom;
        let Some(name) = name_for(Named::Room, &msg.room_id, directory) else { return Ok(()) };
        // Nobody joins a conversation.
        if !joins
            && !self.rooms.contains_key(&*name)
            && partner(&msg.room_id, &self.user.0).is_some()
        {
            return Ok(());
        }
        let spelled = std::mem::replace(&mut msg.room_id, name.into());
        let refuse =
            |reason| Err(RequestError::InvalidField { message_id: msg.message_id.clone(), reason });
        if self.rooms.len() >= ROOMS_MAX {
            self.rooms.retain(|_, (_, is_in)| *is_in);
        }
        match self.rooms.get(&msg.room_id) {
            Some((other, true)) if *other != spelled && joins => {
                return refuse(format!(
                    "{spelled:?} is the room {other:?}, which this connection has joined"
                ));
            }
            Some((_, true)) if msg.kind() != Kind::LeaveRoom => {}
            None if self.rooms.len() >= ROOMS_MAX => {
                return refuse(format!("this connection has joined {ROOMS_MAX} rooms; leave some"));
            }
            _ => _ = self.rooms.insert(msg.room_id.clone(), (spelled, joins)),
        }
        Ok(())
    }

    /// Adds the token to the welcome. Tells a client with a token that does not count to send its password.
    fn finish_login(&mut self, msg: &mut Value) {
        let Some(login) = &self.login else { return };
        let is_ack = msg["type"] == "ACK";
        let Some(content) = msg.get_mut("content").and_then(Value::as_object_mut) else { return };
        if is_ack {
            if content.contains_key("authenticated") {
                content.insert("token".into(), login.token.as_str().into());
            }
            self.login = None;
        } else if login.given.is_some()
            && content.get("code").is_some_and(|it| it == "PASSWORD_NEEDED")
        {
            content.insert("code".into(), "WRONG_TOKEN".into());
        }
    }

    /// Gives the names and ids in `value`, which is the `field` of an object, the form that the client knows.
    fn spell(&self, field: &str, value: &mut Value) {
        match value {
            Value::Object(fields) => {
                fields.iter_mut().for_each(|(field, it)| self.spell(field, it));
            }
            Value::Array(values) => values.iter_mut().for_each(|it| self.spell(field, it)),
            Value::String(text) => {
                let spelled = match field {
                    "message_id" | "target" => Some(self.ids.for_client(text)),
                    "sender_id" | "members" => self.is_user(text).then(|| self.user.1.clone()),
                    "room_id" | "rooms" => self.rooms.get(text).map(|(it, _)| it.clone()),
                    "session" => {
                        self.session.clone().filter(|(id, _)| id == text).map(|(_, it)| it)
                    }
                    _ => None,
                };
                if let Some(spelled) = spelled {
                    *text = spelled;
                }
            }
            _ => {}
        }
    }

    /// Whether `name` is the user's, in new or in converted messages.
    fn is_user(&self, name: &str) -> bool {
        let (own, spelled) = &self.user;
        name == own || own != spelled && *Name::with_checksum(spelled) == *name
    }
}

impl Translator for FirstClient {
    fn translate(&self, message: &[u8], send: &mut dyn FnMut(&[u8])) -> bool {
        send(&self.answer(message));
        false
    }

    fn translate_all(&self, messages: &mut Blocks, send: &mut dyn FnMut(Translated)) -> bool {
        messages.bodies().for_each(|message| send(Translated::Line(&self.answer(message))));
        false
    }

    fn last_words(&self, error: &RequestError) -> Vec<u8> {
        error.to_message(self.server_id.as_str()).serialize().into()
    }

    fn session_ended(&self) -> bool {
        true
    }
}

/// Hides the session and the token.
impl fmt::Debug for FirstClient {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("FirstClient").finish_non_exhaustive()
    }
}
