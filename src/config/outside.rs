//! The settings of a server's threads: the provider, the store and the backups. The parsers of their flags read the values of a machine and
//! those of the chat. So a new flag there is a setting of the chat, too.

use std::path::Path;

use clap::{Arg, CommandFactory as _, Parser};

use super::ServerSettings;
use super::chat::ChatFlags;
use super::outbound::OutboundSettings;
use super::sign_on::SignOnSettings;
use super::stores::{Place, StoreSettings};
use crate::domain::SecretText;
use crate::domain::input::address::web_url;
use crate::domain::input::{keyword, size, trim};
use crate::domain::provider::ProviderSettings;
use crate::error::StartError;
use crate::protocol::content::enrolment::{Setting, Shared};
use crate::protocol::content::settings::{
    NONE, Values, WORDS_FOR_NONE, is_of_provider, is_of_stores, is_secret,
};
use crate::server::settings::{Outside, Retain, parse_age};
use crate::storage::objects::Stores;

#[derive(Parser)]
#[command(no_binary_name = true)]
struct Flags {
    #[command(flatten)]
    stores: StoreSettings,
    #[command(flatten)]
    sign_on: SignOnSettings,
}

impl Flags {
    fn of<'a>(values: impl Iterator<Item = (&'a str, &'a str)>) -> Result<Self, String> {
        let words = values.filter(|it| it.1 != NONE).map(|(name, text)| format!("--{name}={text}"));
        Self::try_parse_from(words).map_err(|error| {
            let text = error.to_string();
            let reason = text.split("\n\n").next().unwrap_or_default();
            reason.split_whitespace().skip(1).collect::<Vec<_>>().join(" ")
        })
    }
}

/// Where a machine keeps its files and backups, and how it reaches the object store. `of_machine` returns its flags, which the `chat` overrides.
pub(crate) fn store_settings(
    of_machine: impl Fn(&str) -> Option<String>,
    chat: &Values,
) -> Result<StoreSettings, String> {
    let command = Flags::command();
    let names = command.get_arguments().filter_map(Arg::get_long);
    let names = names.filter(|name| !is_of_provider(name));
    let texts = names.filter_map(|name| match chat.get(name) {
        Some(_) if is_secret(name) => None,
        Some(text) => Some((name, text.0.clone())),
        None if name == "backup-to" => {
            Some((name, of_machine(name).or_else(|| of_machine("local-backups"))?))
        }
        None => Some((name, of_machine(name)?)),
    });
    let texts: Vec<_> = texts.collect();
    let mut stores = Flags::of(texts.iter().map(|(name, text)| (*name, &**text)))?.stores;
    stores.bucket.credentials_of_chat =
        chat.get("s3-credentials").filter(|text| text.0 != NONE).cloned();
    Ok(stores)
}

/// The settings with which a server has started.
pub(crate) struct Started {
    rows: Vec<[String; 3]>,
    given: ChatFlags,
    outbound: OutboundSettings,
    /// These two count while the chat has no value for them. A file may be a pipe, which can be read only once.
    provider: Option<ProviderSettings>,
    stores: Stores,
}

/// Hides the secrets.
impl std::fmt::Debug for Started {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Started").finish_non_exhaustive()
    }
}

/// Equal values get equal texts, so that machines can be compared.
fn spelled(arg: &Arg, text: &str) -> String {
    let known =
        match arg.get_value_names().unwrap_or_default().first().map(clap::builder::Str::as_str) {
            _ if text == NONE => None,
            Some("AGE") => parse_age(text).ok().map(|it| Retain::Age(it).to_string()),
            Some("BYTES") => {
                Some(size(text).map_or_else(|_| keyword(text), |it| Retain::Bytes(it).to_string()))
            }
            Some("PLACE" | "BUCKET") => Place::parse(text).ok().map(|it| it.to_string()),
            _ if arg.get_id() == "s3_endpoint" => web_url(text).ok(),
            _ => None,
        };
    known.unwrap_or_else(|| trim(text).into())
}

/// Each flag, with its default.
pub(super) fn flags() -> Vec<(Arg, String)> {
    let with_default = |arg: &Arg| {
        let name = arg.get_long().filter(|it| is_of_provider(it) || is_of_stores(it))?;
        let help = arg.get_help()?.to_string();
        let told = help.split_once("[default: ").map(|it| it.1.trim_end_matches(']'));
        let told = told.filter(|_| name.starts_with("s3-"));
        let default = arg.get_default_values().first().and_then(|it| it.to_str());
        Some((arg.clone(), default.or(told).unwrap_or(NONE).into()))
    };
    Flags::command().get_arguments().filter_map(with_default).collect()
}

/// See [`Outside::tidy`].
pub(super) fn tidy(name: &str, text: &str) -> Result<String, String> {
    let known = flags().into_iter().find(|(arg, _)| arg.get_long() == Some(name));
    let Some((arg, default)) = known.filter(|_| !is_secret(name)) else { return Ok(text.into()) };
    let flags = Flags::of([(name, text)].into_iter());
    let means_none = text == NONE || flags.is_err() && WORDS_FOR_NONE.contains(&&*keyword(text));
    if means_none && default != NONE {
        return Err("cannot be turned off; give a value, or unset it".into());
    }
    if matches!(flags?.stores.backup_to, Some(Place::Folder(_))) && Path::new(text).is_relative() {
        return Err("give s3://BUCKET/PREFIX, or the full path of a folder".into());
    }
    Ok(spelled(&arg, text))
}

impl Started {
    /// Checks the settings together, and reads their secrets. `shared` has the texts of the files that `settings` name.
    pub(crate) fn new(settings: &ServerSettings, shared: &Shared) -> Result<Self, StartError> {
        let local =
            settings.local_backups.as_ref().map(|path| Place::parse(&path.to_string_lossy()));
        let local = local.transpose().map_err(StartError::Usage)?.map(|place| place.to_string());
        let mut given = settings.chat.clone();
        local.iter().for_each(|place| {
            _ = given.0.entry("backup-to".into()).or_insert(SecretText(place.clone()));
        });
        let row = |(arg, default): (Arg, String)| {
            let name = arg.get_long()?;
            let default = local.clone().filter(|_| name == "backup-to").unwrap_or(default);
            let own = match shared.get(name) {
                Some(Setting::File(secret)) => Some(trim(secret)),
                _ => settings.chat.0.get(name).map(|text| &*text.0),
            };
            Some([name.into(), own.unwrap_or(&default).into(), default])
        };
        let mut started = Self {
            rows: flags().into_iter().filter_map(row).collect(),
            given,
            outbound: settings.outbound.clone(),
            provider: None,
            stores: Stores::default(),
        };
        let flags = started.flags(&Values::new()).map_err(StartError::Usage)?;
        (started.stores, started.provider) = (flags.stores.open()?, flags.sign_on.provider()?);
        Ok(started)
    }

    pub(crate) fn has_provider(&self) -> bool {
        self.provider.is_some()
    }

    fn flags(&self, chat: &Values) -> Result<Flags, String> {
        let mut flags =
            Flags::of(self.rows.iter().filter_map(|[name, ..]| match chat.get(name) {
                Some(_) if is_secret(name) => None,
                Some(text) => Some((&**name, &*text.0)),
                None => Some((&**name, &*self.given.0.get(name)?.0)),
            }))?;
        let secret = |name| chat.get(name).filter(|it| it.0 != NONE).cloned();
        flags.sign_on.secret_of_chat = secret("oidc-secret-file");
        flags.stores.bucket.credentials_of_chat = secret("s3-credentials");
        flags.stores.bucket.outbound.clone_from(&self.outbound);
        Ok(flags)
    }
}

impl Outside for Started {
    fn rows(&self) -> &[[String; 3]] {
        &self.rows
    }

    fn tidy(&self, name: &str, text: &str) -> Result<String, String> {
        tidy(name, text)
    }

    fn provider(&self, chat: &Values) -> Result<Option<ProviderSettings>, String> {
        match chat.get("oidc-issuer") {
            Some(issuer) if issuer.0 == NONE => Ok(None),
            _ if !chat.keys().any(|it| is_of_provider(it)) => Ok(self.provider.clone()),
            _ => self.flags(chat)?.sign_on.provider().map_err(|it| it.to_string()),
        }
    }

    fn stores(&self, chat: &Values) -> Result<Stores, String> {
        if !chat.keys().any(|it| is_of_stores(it)) {
            return Ok(self.stores.clone());
        }
        self.flags(chat)?.stores.open().map_err(|it| it.to_string())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_setting_that_names_a_file_is_a_secret() {
        for arg in Flags::command().get_arguments() {
            let (name, is_file) =
                (arg.get_long().unwrap(), arg.get_value_names().unwrap() == ["FILE"]);
            assert_eq!(is_secret(name), is_file && (is_of_provider(name) || is_of_stores(name)));
        }
    }
}
