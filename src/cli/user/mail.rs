//! Invitations by mail. The leader makes their links, so none is shown here.

use crate::cli::connect::Servers;
use crate::client::Operator;
use crate::domain::email::Email;
use crate::domain::ids::Name;
use crate::error::StartError;
use crate::protocol::content::mail::{MailAnswer, MailRequest};
use crate::protocol::{Message, Request};

fn request(
    servers: &Servers,
    operator: &mut Operator,
    request: MailRequest,
) -> Result<MailAnswer, StartError> {
    let msg = Message::from(Request::Mail(request));
    Ok(servers.ask(|address, tls| operator.ask(address, msg.clone(), tls))?)
}

/// Fails unless the chat sends mail.
pub(in crate::cli) fn check(servers: &Servers) -> Result<(), StartError> {
    let reason =
        "nothing was changed; this chat sends no mail until it has the setting smtp-server";
    let is_offered = request(servers, &mut Operator::default(), MailRequest::Show)?.offered;
    is_offered.then_some(()).ok_or_else(|| StartError::Other(reason.into()))
}

pub(in crate::cli) fn invite(
    servers: &Servers,
    operator: &mut Operator,
    name: &Name,
    email: Email,
) -> Result<(), StartError> {
    request(servers, operator, MailRequest::Invite { name: name.clone(), email }).map(drop).map_err(|error| {
        StartError::Other(format!(
            "{name} may get no mail: {error}; repeat it with: roundtable user passwd {name} --mail ADDRESS"
        ))
    })
}
