//! The token of `roundtable join`: `SECRET.FINGERPRINT@HOST:PORT,…`.
//!
//! The new machine sends the secret only to a server that proves the fingerprint, and gets the key over that connection.

use std::str::FromStr;
use std::time::Duration;

use super::compose;
use super::connect::Servers;
use super::output::quoted;
use crate::client::QueryError;
use crate::client::fetch_status;
use crate::client::status_query::ask;
use crate::config::is_loopback;
use crate::domain::checked::NUMBER_MAX;
use crate::domain::input::trim;
use crate::domain::{Address, Key, NodeId, Token};
use crate::error::StartError;
use crate::network::tls::{Authority, ClientTls, Fingerprint, Trust};
use crate::protocol::Request;
use crate::protocol::content::ClusterStatus;
use crate::protocol::content::enrolment::{Enrolment, Shared};

/// How long a token is valid by default.
pub(super) const LASTS: Duration = Duration::from_secs(3600);

/// See the module. It has no `Debug`, because of the secret.
#[derive(PartialEq)]
pub(crate) struct JoinToken {
    secret: Token,
    fingerprint: Fingerprint,
    addresses: Vec<String>,
}

/// What a machine with Compose needs beside its token.
pub(super) const OTHER_LINES: &str = "A new machine also needs its own ROUNDTABLE_ID there, and in a chat without a domain its own ROUNDTABLE_ADVERTISE.";

/// The reason and the remedy, if all servers in `status` advertise a loopback address.
pub(super) fn why_unreachable(status: &ClusterStatus) -> Option<String> {
    let remedy = if compose::is_used() {
        "write ROUNDTABLE_ADVERTISE=NAME or ROUNDTABLE_DOMAIN=NAME into .env, and repeat docker compose up"
    } else {
        "repeat init with --move --advertise NAME"
    };
    let address = crate::domain::visible::visible(&status.servers.first()?.address);
    status.servers.iter().all(|server| is_loopback(&server.address)).then(|| {
        format!("Other machines cannot join a chat at {address}. To change that, {remedy}.")
    })
}

pub(super) fn random_token() -> Result<Token, StartError> {
    let mut bits = [0; 16];
    getrandom::fill(&mut bits)?;
    Ok(Token::new(bits))
}

pub(super) fn no_tls(error: std::io::Error) -> StartError {
    StartError::Other(format!("cannot use TLS: {error}"))
}

impl JoinToken {
    /// Makes a new one valid at `servers`.
    pub(super) fn issue(servers: &Servers, key: &Key, lasts: Duration) -> Result<Self, StartError> {
        let (secret, lasts_ms) = (random_token()?, lasts.as_millis().min(NUMBER_MAX.into()) as u64);
        let request =
            Request::Enrol(Enrolment::Issue { id: secret.id(), lasts_ms }).with_id("enrol");
        let status = servers.ask(|address, tls| {
            ask::<Enrolment>(address, &request, tls)?;
            fetch_status(address, "", tls)
        })?;
        let addresses = status.addresses().map(ToString::to_string).collect();
        Ok(Self {
            secret,
            fingerprint: Authority::new(key).map_err(no_tls)?.fingerprint(),
            addresses,
        })
    }

    pub(crate) fn reveal(&self) -> String {
        format!("{}.{}@{}", self.secret.reveal(), self.fingerprint, self.addresses.join(","))
    }

    /// The line that uses it: a command for a shell, or with Compose a line for `.env`.
    pub(super) fn line(&self) -> String {
        let start = if compose::is_used() { "ROUNDTABLE_JOIN_TOKEN=" } else { "roundtable join " };
        format!("{start}{}", quoted(&crate::domain::visible::visible(&self.reveal())))
    }

    pub(super) fn is_of(&self, key: &Key) -> bool {
        Authority::new(key).is_ok_and(|it| it.fingerprint() == self.fingerprint)
    }

    /// Its servers, which must prove the fingerprint.
    pub(super) fn servers(&self) -> Result<Servers, StartError> {
        let tls = ClientTls::new(Trust::Cluster(self.fingerprint)).map_err(no_tls)?;
        Ok(Servers { addresses: self.addresses.clone(), tls: Some(tls) })
    }

    /// Uses it up for the server `id`. It can be repeated with the same `attempt`.
    pub(super) fn redeem(
        &self,
        servers: &Servers,
        id: &NodeId,
        attempt: &Token,
    ) -> Result<(Key, Shared), QueryError> {
        let request = Request::Enrol(Enrolment::Redeem {
            token: self.secret.reveal().into(),
            attempt: attempt.reveal(),
            server: id.clone(),
        })
        .with_id("enrol");
        let admitted = match servers.ask(|address, tls| ask(address, &request, tls))? {
            Enrolment::Admitted { key, settings } => key.parse().ok().zip(Some(settings)),
            _ => None,
        };
        Ok(admitted
            .filter(|(key, _)| self.is_of(key))
            .ok_or_else(|| std::io::Error::other("the server has sent no valid key"))?)
    }
}

impl FromStr for JoinToken {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let parse = || {
            let (secret, rest) = trim(text).split_once('.')?;
            let (fingerprint, addresses) = rest.split_once('@')?;
            let addresses =
                addresses.split(',').map(|it| Some(it.parse::<Address>().ok()?.to_string()));
            Some(Self {
                secret: Token::parse(secret)?,
                fingerprint: fingerprint.parse().ok()?,
                addresses: addresses.collect::<Option<_>>()?,
            })
        };
        parse().ok_or("this is no whole token; copy the line that roundtable init or roundtable invite --server prints")
    }
}
