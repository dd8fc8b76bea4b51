//! `roundtable user add NAME --webhook ROOM`, and the list of webhooks.

use super::{ID_DIGITS, page_at};
use crate::cli::connect::{Servers, failure};
use crate::cli::output::{note, show};
use crate::cli::render::columns;
use crate::client::Operator;
use crate::domain::Token;
use crate::domain::ids::Name;
use crate::domain::visible::visible_lines;
use crate::error::StartError;
use crate::protocol::content::webhook::{PREFIX, Webhook, WebhookStatus};

/// Adds a webhook of the account `name`, and prints its address below `page`, or else at the server that was asked.
pub(super) fn add(
    name: &Name,
    room: Name,
    servers: &Servers,
    mut operator: Operator,
    page: Option<String>,
) -> Result<(), StartError> {
    let [mut secret, mut salt] = [[0; 16]; 2];
    getrandom::fill(&mut secret)?;
    getrandom::fill(&mut salt)?;
    let secret = Token::new(secret);
    let request = Webhook { room: room.clone(), salt }.added_to(name.clone(), &secret);
    let page = servers.ask(|address, tls| {
        operator.change_account(address, request.clone(), tls)?;
        Ok(page.clone().unwrap_or_else(|| page_at(address, tls)))
    });
    let page = page.map_err(|error| failure(&error, &operator, "user list"))?;
    // Scripts read the address alone from the standard output.
    note!("This address posts into {room} as {name}. Keep it secret; it is shown only now:");
    show!("{}{PREFIX}{name}/{}\n", visible_lines(page.trim_end_matches('/')), secret.reveal());
    Ok(())
}

/// The webhooks as a table below that of the accounts. Empty if there are none.
pub(super) fn table(webhooks: &[WebhookStatus]) -> String {
    let row = |WebhookStatus { name, room, id }: &WebhookStatus| {
        [name.to_string(), room.to_string(), format!("{id:.ID_DIGITS$}")]
    };
    let head = ["WEBHOOK", "ROOM", "TOKEN"].map(String::from);
    let rows: Vec<_> = [head].into_iter().chain(webhooks.iter().map(row)).collect();
    if webhooks.is_empty() { String::new() } else { format!("\n{}", columns(&rows)) }
}
