//! The two names of a new account: `roundtable user add "José Müller"` makes the user `jose-muller` with that display name.

use deunicode::deunicode;

use crate::domain::ids::Name;
use crate::domain::input::name::new_user;
use crate::domain::input::trim;
use crate::protocol::content::Profile;

/// The user name for `text`: itself if it is valid, or else a readable form of it.
pub(in crate::cli) fn user_name(text: &str) -> Result<Name, String> {
    new_user(text).or_else(|fault| {
        let latin = deunicode(&display_name(text)?).replace('\'', "");
        let is_readable = latin.contains(|c: char| c.is_ascii_alphanumeric());
        is_readable.then(|| Name::resembling(&latin)).ok_or(fault.to_string())
    })
}

/// `text` as a display name.
pub(in crate::cli) fn display_name(text: &str) -> Result<String, String> {
    let (text, most) = (trim(text), Profile::TEXT_BYTES_MAX);
    if text.len() > most || text.contains(char::is_control) {
        return Err(format!("a display name has at most {most} bytes, and no control characters"));
    }
    Ok(text.into())
}

/// The warning for a new account with the `name` of a named group.
pub(in crate::cli) fn hides_group(name: &Name) -> String {
    format!(
        "a group is called {name}, too; @{name} now mentions the account, and no longer the group's members; make the group again under another name"
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_full_name_gives_a_readable_user_name() {
        let table = [
            ("José Müller", "jose-muller"),
            ("anna.schmidt", "anna-schmidt"),
            ("李雷", "li-lei"),
            ("Seán O'Brien", "sean-obrien"),
            ("@Bob_2", "bob_2"),
        ];
        for (text, name) in table {
            assert_eq!(user_name(text).unwrap().as_str(), name);
        }
        for text in ["", "...", "a\u{1b}[2J", "a\nb", &"é".repeat(101)] {
            assert!(user_name(text).is_err(), "{text:?}");
        }
        assert_eq!(user_name(&"é".repeat(40)).unwrap().as_str(), "e".repeat(32));
    }
}
