//! The replies of a bot to a slash command or a click.

use serde::Deserialize;

use super::bot::Bot;
use super::call::{Call, must_be_single};
use super::messages::content;
use super::{Answer, ApiError};
use crate::domain::input::json::{BODY_VALUES_MAX, parse};
use crate::gateway::web::response::Response;
use crate::protocol::content::bots::{CommandStep, Invocation};
use crate::protocol::content::controls::Panel;
use crate::protocol::{Message, Request};
use crate::system::text::decode;

/// An empty text only acknowledges the command.
#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct Reply {
    pub(super) text: String,
    /// Whether the text is a message in the room, and not for the person alone.
    pub(super) public: bool,
    /// Whether the earlier private replies disappear.
    #[serde(skip)]
    pub(super) replaces: bool,
    /// The controls of a public text.
    #[serde(skip)]
    pub(super) panel: Option<Box<Panel>>,
}

impl Reply {
    /// Unless the body `is_json`, it is a private text.
    pub(super) fn parse(body: &[u8], is_json: bool) -> Result<Self, ApiError> {
        let text = decode(body).map_err(|_| ApiError::invalid("the body is no text in UTF-8"))?;
        if !is_json {
            return Ok(Self { text: text.trim_end().into(), ..Self::default() });
        }
        let value = parse(text.as_bytes(), BODY_VALUES_MAX)
            .map_err(|error| ApiError::new("INVALID_JSON", format!("in the body: {error}")))?;
        let reply = Some(value).filter(serde_json::Value::is_object).map(serde_json::from_value);
        reply.and_then(Result::ok).ok_or_else(|| {
            ApiError::invalid("the body may have the string text and the boolean public")
        })
    }

    /// The requests that answer the command `id`, in order. A public text comes last, so that the person does not wait for the log.
    pub(super) fn requests(&self, id: &str) -> Result<Vec<Message<Request>>, ApiError> {
        let unknown = || ApiError::new("NOT_FOUND", "no command has this id");
        let room = Invocation::parse(id).ok_or_else(unknown)?.room_id;
        let text = if self.public { String::new() } else { self.text.clone() };
        let step =
            Request::Command(CommandStep::Reply { id: id.into(), text, replaces: self.replaces });
        let post = || content(&self.text, None, &[]).with_panel(self.panel.as_deref());
        let chat = (self.public && !self.text.trim().is_empty())
            .then(|| Request::Chat(post()).in_room(room));
        Ok([step.into()].into_iter().chain(chat).collect())
    }

    /// Sends those requests.
    pub(super) fn send(&self, bot: &mut Bot, id: &str) -> Result<(), ApiError> {
        for request in self.requests(id)? {
            let is_private = matches!(request.content, Request::Command(_));
            bot.ask(request).map_err(|error| match error.code() {
                "NOT_FOUND" if is_private => {
                    ApiError::new("NOT_FOUND", "the person is not a member of this room")
                }
                _ => error,
            })?;
        }
        Ok(())
    }
}

pub(super) fn reply(call: &mut Call, id: &str) -> Result<Answer, ApiError> {
    let media_type = call.media_type();
    let (mut bot, body) = call.bot_and_body(call.token()?)?;
    must_be_single(&media_type)?;
    let is_json = media_type == "application/json";
    let reply = bot.client.seats.parse(&body, |body| Reply::parse(body, is_json))?;
    reply.send(&mut bot, id)?;
    Ok(Response::empty().into())
}
