//! Invitations by mail. The leader makes their links, so none is shown here.

use crate::cli::connect::Servers;
use crate::client::status_query::ask;
use crate::domain::email::Email;
use crate::domain::ids::Name;
use crate::error::StartError;
use crate::protocol::Request;
use crate::protocol::content::mail::{MailAnswer, MailRequest};

fn request(servers: &Servers, request: MailRequest) -> Result<MailAnswer, StartError> {
    let msg = Request::Mail(request).with_id("mail");
    Ok(servers.ask(|address, tls| ask(address, &msg, tls))?)
}

/// Fails unless the chat sends mail.
pub(in crate::cli) fn check(servers: &Servers) -> Result<(), StartError> {
    let reason =
        "nothing was changed; this chat sends no mail until it has the setting smtp-server";
    let is_offered = request(servers, MailRequest::Show)?.offered;
    is_offered.then_some(()).ok_or_else(|| StartError::Other(reason.into()))
}

pub(in crate::cli) fn invite(
    servers: &Servers,
    name: &Name,
    email: Email,
) -> Result<(), StartError> {
    request(servers, MailRequest::Invite { name: name.clone(), email }).map(drop).map_err(|error| {
        StartError::Other(format!(
            "{name} may get no mail: {error}; repeat it with: roundtable user passwd {name} --mail ADDRESS"
        ))
    })
}
