//! Whom verified claims name, and whether the operator allows that person or program.

use serde_json::{Map, Value};
use unicode_normalization::UnicodeNormalization as _;

use super::claims::{GOOGLE, Purpose, texts};
use super::quoted;
use crate::domain::ids::Name;
use crate::domain::input::name::has_uncertain_reading;
use crate::domain::provider::{Identity, ProviderSettings, Rejection, Subject, is_same_group};
use crate::domain::sentence::text;
use crate::domain::visible::visible;
use crate::protocol::content::Profile;

const SUBJECT_BYTES_MAX: usize = 255;
/// The most groups or claims that a refusal lists.
const LISTED_MAX: usize = 30;

pub(super) fn identity_in(
    settings: &ProviderSettings,
    claims: &Value,
    purpose: Purpose,
    lasts_ms: u64,
) -> Result<Identity, Rejection> {
    let id = claims["sub"].as_str().filter(|it| (1..=SUBJECT_BYTES_MAX).contains(&it.len()));
    let id = id.ok_or("the token has no valid claim sub")?;
    let name = match purpose {
        Purpose::Login(_) => name_in(claims, true),
        _ => name_in(claims, false).or_else(|| name_of_program(claims, id)),
    };
    check_allowed(settings, claims).map_err(|reason| {
        let who = quoted(name.as_deref().unwrap_or(id));
        let groups = listed(&groups_in(claims, &settings.groups_claim));
        let names: Vec<&str> =
            claims.as_object().into_iter().flatten().map(|(name, _)| &**name).collect();
        Rejection {
            reason,
            found: format!("Who: {who}. Groups: {groups}. Claims: {}.", listed(&names)),
            advice: &[CLAIM_SETTINGS, GROUPS_SETTING, DOMAINS_SETTING],
            text: Some(text!("this chat is not open to you").into()),
        }
    })?;
    Ok(Identity {
        subject: Subject { issuer: purpose.issuer(settings).into(), id: id.into() },
        is_nameless: name.is_none(),
        name: name.unwrap_or_else(|| Name::resembling(id)),
        display_name: display_name_in(claims),
        lasts_ms,
    })
}

/// The `claims` of an ID token, completed by the user `info`.
pub(super) fn with_info(
    mut claims: Value,
    mut info: Map<String, Value>,
) -> Result<Value, Rejection> {
    if info.get("sub") != claims.get("sub") {
        return Err("the user info has another subject than the ID token (claim sub)".into());
    }
    info.retain(|_, value| !value.is_null());
    // One answer cannot vouch for another address in the other one.
    match info.get("email") {
        None => drop(info.remove("email_verified")),
        Some(address) if *address != claims["email"] => claims["email_verified"] = false.into(),
        Some(_) => {}
    }
    for (name, value) in info {
        claims[name] = value;
    }
    Ok(claims)
}

/// The first of these texts of the provider, for an operator.
pub(super) fn listed(texts: &[&str]) -> String {
    let mut shown: Vec<String> = texts.iter().take(LISTED_MAX).map(|it| quoted(it)).collect();
    shown.extend((texts.len() > LISTED_MAX).then(|| "…".into()));
    if shown.is_empty() { "none".into() } else { shown.join(", ") }
}

/// The claim at `path`. A dot is a part of a name, as in an address, or leads into an object.
fn claim_at<'a>(claims: &'a Value, path: &str) -> Option<&'a Value> {
    let within = |(at, _)| claim_at(claims.get(&path[..at])?, &path[at + 1..]);
    claims.get(path).or_else(|| path.match_indices('.').find_map(within))
}

fn groups_in<'a>(claims: &'a Value, path: &str) -> Vec<&'a str> {
    match claim_at(claims, path) {
        Some(Value::Object(groups)) => {
            let held =
                groups.iter().filter(|(_, it)| !matches!(it, Value::Null | Value::Bool(false)));
            held.map(|(name, _)| &**name).collect()
        }
        claim => claim.map_or_default(texts),
    }
}

// The flags that a refusal of `check_allowed` names.
const CLAIM_SETTINGS: &str = " (--oidc-groups-claim, --oidc-scopes)";
const GROUPS_SETTING: &str = " (--oidc-groups)";
const DOMAINS_SETTING: &str = " (--oidc-domains)";

fn check_allowed(settings: &ProviderSettings, claims: &Value) -> Result<(), String> {
    let ProviderSettings { groups, groups_claim, domains, .. } = settings;
    let own = groups_in(claims, groups_claim);
    let is_verified = claims["email_verified"] == true || claims["email_verified"] == "true";
    let (domain, proof) = match claims["email"].as_str().and_then(|it| it.rsplit_once('@')) {
        _ if settings.issuer == GOOGLE => (claims["hd"].as_str(), "hd"),
        Some((_, domain)) => (is_verified.then_some(domain), "email_verified"),
        None => (None, "email"),
    };
    if groups.iter().any(|group| group == "*" || own.iter().any(|it| is_same_group(group, it)))
        || domain.is_some_and(|own| domains.iter().any(|it| it.eq_ignore_ascii_case(own)))
    {
        return Ok(());
    }
    let of_groups = (!groups.is_empty()).then(|| match own[..] {
        [] => format!("the provider names no group in the claim {groups_claim:?}{CLAIM_SETTINGS}"),
        _ => format!("you are in none of its groups{GROUPS_SETTING}"),
    });
    let of_domains = (!domains.is_empty()).then(|| match domain {
        None => format!(
            "the provider has not verified your address in the claim {proof:?}{DOMAINS_SETTING}"
        ),
        Some(_) => format!("your address is in none of its domains{DOMAINS_SETTING}"),
    });
    let details: Vec<String> = of_groups.into_iter().chain(of_domains).collect();
    Err(format!("this chat is not open to you: {}", details.join(", and ")))
}

/// The user name for `text`, unless that is a number or a random id.
fn readable(text: &str) -> Option<Name> {
    let latin = deunicode::deunicode(text.split('@').next()?).replace('\'', "");
    let numbers = latin.split(|c: char| !c.is_ascii_digit()).filter(|it| !it.is_empty()).count();
    let is_id = latin.len() >= 16 && numbers >= 3;
    (!is_id && latin.contains(|c: char| c.is_ascii_alphabetic())).then(|| Name::resembling(&latin))
}

/// `can_ask` says that a person is there to choose a name.
fn name_in(claims: &Value, can_ask: bool) -> Option<Name> {
    let sources = ["preferred_username", "email", "name", "username", "upn", "nickname"];
    let texts = sources.iter().filter_map(|claim| claims[claim].as_str()?.split('@').next());
    texts.filter(|text| !(can_ask && has_uncertain_reading(text))).find_map(readable)
}

/// The name of a program that acts for itself, and so is its token's `subject` (RFC 9068, 2.2). Entra has its object id there.
fn name_of_program(claims: &Value, subject: &str) -> Option<Name> {
    match ["client_id", "azp", "cid", "appid"].iter().find_map(|claim| claims[claim].as_str()) {
        None => readable(subject),
        Some(client) => {
            let is_own = subject.trim_end_matches("@clients") == client || claims["oid"] == subject;
            is_own.then(|| {
                Name::resembling(
                    claims["client_id"].as_str().unwrap_or(subject.trim_end_matches("@clients")),
                )
            })
        }
    }
}

fn display_name_in(claims: &Value) -> String {
    let words: Vec<&str> = claims["name"].as_str().unwrap_or_default().split_whitespace().collect();
    let mut line: String = words.join(" ").nfc().collect();
    line.truncate(line.floor_char_boundary(Profile::TEXT_BYTES_MAX));
    if visible(&line) == line { line } else { String::new() }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_domain_counts_only_if_the_provider_vouches_for_it() {
        let mail =
            |address, is_verified| json!({ "email": address, "email_verified": is_verified });
        for (issuer, claims, is_allowed) in [
            ("other", mail("a@Example.org", true), true),
            ("other", mail("a@example.org", false), false),
            ("other", mail("a@example.org@example.com", true), false),
            ("other", mail("a@not-example.org", true), false),
            ("other", json!({ "email": "a@example.org", "hd": "example.org" }), false),
            (GOOGLE, mail("a@example.org", true), false),
            (GOOGLE, json!({ "hd": "example.org" }), true),
        ] {
            let (issuer, domains) = (issuer.into(), vec!["example.org".into()]);
            let settings = ProviderSettings { issuer, domains, ..ProviderSettings::default() };
            assert_eq!(check_allowed(&settings, &claims).is_ok(), is_allowed, "{claims}");
        }
    }

    #[test]
    fn groups_are_lists_or_keys_at_any_depth() {
        for (path, claims) in [
            ("groups", json!({ "groups": "staff" })),
            ("realm_access.roles", json!({ "realm_access": { "roles": ["staff", 1] } })),
            ("https://example.org/groups", json!({ "https://example.org/groups": ["staff"] })),
            (
                "of.chat.example.roles",
                json!({ "of": { "chat": {}, "chat.example": { "roles": ["staff"] } } }),
            ),
            ("roles", json!({ "roles": { "staff": { "1": "example.org" }, "admin": false } })),
        ] {
            assert_eq!(groups_in(&claims, path), ["staff"]);
        }
    }

    #[test]
    fn user_info_vouches_only_for_its_own_address() {
        let merged = |token: &Value, info: &Value| {
            with_info(token.clone(), info.as_object().unwrap().clone()).unwrap()
        };
        let verified = json!({ "email": "a@example.com", "email_verified": true });
        let claimed = json!({ "email": "a@example.org" });
        assert_ne!(merged(&verified, &claimed)["email_verified"], true);
        assert_eq!(merged(&claimed, &json!({ "email_verified": true })), claimed);
        assert_eq!(merged(&claimed, &verified), verified);
    }

    #[test]
    fn a_new_account_gets_readable_names() {
        for (claims, name, shown) in [
            (
                json!({ "preferred_username": "Ann.Lee@example.org", "name": " Ann\n Lee" }),
                "ann-lee",
                "Ann Lee",
            ),
            (json!({ "preferred_username": "", "name": "李雷" }), "li-lei", "李雷"),
            (json!({ "email": "bob@example.org", "name": "a\u{1b}[2J" }), "bob", ""),
        ] {
            assert_eq!(
                (&*name_in(&claims, false).unwrap(), &*display_name_in(&claims)),
                (name, shown)
            );
        }
    }

    #[test]
    fn a_person_gets_no_name_from_letters_with_an_uncertain_reading() {
        assert_eq!(name_in(&json!({ "name": "山田" }), true), None);
        let claims = json!({ "preferred_username": "山田", "email": "yamada@例え.jp" });
        assert_eq!(name_in(&claims, true).as_deref(), Some("yamada"));
    }
}
