//! The link that ends the collected mails (RFC 8058). A mail program POSTs to it. A GET changes nothing, because scanners follow
//! links: it leads to the page, which asks for a click.

use std::sync::Arc;

use super::bot::new_id;
use super::{Answer, ApiError, Call, Response};
use crate::domain::SecretText;
use crate::domain::Token;
use crate::domain::ids::Name;
use crate::protocol::Request;
use crate::protocol::content::mail::{MailRequest, STOP_PATH};

/// `rest` is the end of the path: a user name and a secret.
pub(super) fn stop(call: &mut Call, rest: &str) -> Result<Answer, ApiError> {
    let (name, secret) = rest.split_once('/').unwrap_or_default();
    let parts = name.parse::<Name>().ok().zip(Token::parse(secret).map(|it| it.reveal()));
    let (name, secret) = parts.ok_or_else(|| ApiError::invalid("this link is incomplete"))?;
    if call.head.method != "POST" {
        let page = format!("../../../#mail=stop:{name}:{secret}");
        return Ok(Response::text(303, page.clone()).with_header("Location", &page).into());
    }
    let path = format!("{STOP_PATH}{name}/{secret}");
    let (client, request) =
        (&mut *call.client, MailRequest::Stop { name, secret: SecretText(secret) });
    client.conn.translate_into_lines(Arc::clone(&client.inbox) as _);
    client.reopen();
    let answer = client.exchange(Request::Mail(request).with_id(new_id()));
    client.log_out();
    if let Some(home) = answer.as_ref().err().and_then(ApiError::site_url) {
        let link = format!("{}{path}", home.trim_end_matches('/'));
        return Ok(Response::text(307, link.clone()).with_header("Location", &link).into());
    }
    answer
        .map(|_| Response::text(200, "You get no more mails about unread messages.".into()).into())
}
